//! Reads HTTP/1.1 requests from the bytes of a connection, and decides who may send them.

use bytes::Bytes;
use core::net::IpAddr;
use shore_app::{HttpRequest, HttpResponse};

use super::{Credentials, MAX_BODY_BYTES};

const MAX_HEAD_BYTES: usize = 16 << 10;

/// Returns the first request and its size, or `None` if it is not complete yet. After an error, the host sends that
/// response and closes the connection. The sender is checked before the body has arrived.
pub fn parse_request(
    bytes: &[u8],
    credentials: Option<&Credentials>,
) -> Result<Option<(HttpRequest, usize)>, HttpResponse> {
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut head = httparse::Request::new(&mut headers);
    let head_bytes = match head.parse(&bytes[..bytes.len().min(MAX_HEAD_BYTES)]) {
        Ok(httparse::Status::Complete(size)) => size,
        Ok(httparse::Status::Partial) if bytes.len() < MAX_HEAD_BYTES => return Ok(None),
        Ok(_) => {
            return Err(HttpResponse::error(
                431,
                &format!("The path and the headers have more than {MAX_HEAD_BYTES} bytes."),
            ));
        }
        Err(error) => return Err(HttpResponse::error(400, &format!("This is not an HTTP request: {error}."))),
    };
    let mut request = HttpRequest {
        method: head.method.unwrap_or_default().to_owned(),
        path: head.path.unwrap_or_default().to_owned(),
        headers: head
            .headers
            .iter()
            .map(|header| (header.name.to_owned(), String::from_utf8_lossy(header.value).into()))
            .collect(),
        body: Bytes::new(),
    };
    check_sender(&request, credentials)?;
    if request.header("Transfer-Encoding").is_some() {
        return Err(HttpResponse::error(411, "Send the body with a Content-Length."));
    }
    let length = match request.header("Content-Length").map_or(Ok(0), str::parse::<u64>) {
        Ok(length) if length <= MAX_BODY_BYTES as u64 => length as usize,
        Ok(_) => return Err(HttpResponse::error(413, &format!("The body has more than {MAX_BODY_BYTES} bytes."))),
        Err(_) => return Err(HttpResponse::error(400, "The Content-Length is not a number.")),
    };
    let Some(body) = bytes.get(head_bytes..head_bytes + length) else { return Ok(None) };
    request.body = Bytes::copy_from_slice(body);
    Ok(Some((request, head_bytes + length)))
}

/// Checks the request's site, and then its credentials. In this order, another site cannot make the browser ask for the
/// password.
pub fn check_sender(request: &HttpRequest, credentials: Option<&Credentials>) -> Result<(), HttpResponse> {
    check_site(request)?;
    credentials.map_or(Ok(()), |credentials| credentials.check(request.header("Authorization")))
}

/// Refuses a request that a web site has made a browser send. Every port needs this, with or without a password:
/// a browser reaches the loopback address, and adds the credentials of an earlier login.
fn check_site(request: &HttpRequest) -> Result<(), HttpResponse> {
    let host = request.header("Host");
    // A site can point its own domain at 127.0.0.1, and is then the same origin (DNS rebinding).
    if host.is_some_and(|host| !is_local_host(host)) {
        return Err(HttpResponse::error(403, "The Host header names another machine. Use localhost or 127.0.0.1."));
    }
    let is_own_url = |url: &str| url.strip_prefix("http://").and_then(|rest| rest.split('/').next()) == host;
    let mut urls = ["Origin", "Referer"].into_iter().filter_map(|name| request.header(name));
    let has_foreign_url = urls.any(|url| host.is_none() || !is_own_url(url));
    // The request for an image or a link has no Origin, and a site can suppress the Referer.
    let is_cross_site = request.header("Sec-Fetch-Site").is_some_and(|site| !["none", "same-origin"].contains(&site));
    if has_foreign_url || is_cross_site {
        let message = "Requests from web sites are refused. Send this one from a program, such as curl.";
        return Err(HttpResponse::error(403, message));
    }
    Ok(())
}

/// Accepts any port, because a tunnel can change it.
fn is_local_host(host: &str) -> bool {
    let has_port = |(_, port): &(&str, &str)| port.parse::<u16>().is_ok();
    let name = host.rsplit_once(':').filter(has_port).map_or(host, |(name, _)| name);
    let is_loopback = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    is_loopback || ["localhost", "host.docker.internal"].iter().any(|local| local.eq_ignore_ascii_case(name))
}
