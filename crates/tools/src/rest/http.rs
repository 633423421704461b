//! Reads HTTP/1.1 requests from the bytes of a connection, and decides who may send them.

use bytes::Bytes;
use core::net::IpAddr;
use sha2::{Digest, Sha256};
use shore_app::{HttpRequest, HttpResponse};

use super::Credentials;
use super::limits::{Limit, MAX_BODY_BYTES, MAX_HEAD_BYTES};

/// Returns the first request and its size, or `None` if it is not complete yet. After an error, the host sends that
/// response and closes the connection. The sender is checked before the body has arrived.
pub fn parse_request(bytes: &[u8], access: &Access) -> Result<Option<(HttpRequest, usize)>, HttpResponse> {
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
    let request = HttpRequest {
        method: head.method.unwrap_or_default().to_owned(),
        path: head.path.unwrap_or_default().to_owned(),
        headers: head
            .headers
            .iter()
            .map(|header| (header.name.to_owned(), String::from_utf8_lossy(header.value).into()))
            .collect(),
        body: Bytes::new(),
    };
    access.check(&request)?;
    let rest = &bytes[head_bytes..];
    let body = match (request.header("Transfer-Encoding"), request.header("Content-Length")) {
        (None, length) => read_sized_body(rest, length.unwrap_or("0"))?,
        (Some(encoding), None) if encoding.eq_ignore_ascii_case("chunked") => read_chunked_body(rest)?,
        _ => return Err(HttpResponse::error(400, "Send either a Content-Length or Transfer-Encoding: chunked.")),
    };
    Ok(body.map(|(body, size)| (HttpRequest { body, ..request }, head_bytes + size)))
}

/// A body and its size on the wire, or `None` if it is not complete yet.
type BodyResult = Result<Option<(Bytes, usize)>, HttpResponse>;

fn read_sized_body(bytes: &[u8], content_length: &str) -> BodyResult {
    let length = content_length.parse().map_err(|_| HttpResponse::error(400, "The Content-Length is not a number."))?;
    let length = check_body_size(length)?;
    Ok(bytes.get(..length).map(|body| (Bytes::copy_from_slice(body), length)))
}

fn read_chunked_body(bytes: &[u8]) -> BodyResult {
    let malformed = || HttpResponse::error(400, "A chunk of the body is malformed. Trailers are not supported.");
    let mut body = Vec::new();
    let mut position = 0;
    loop {
        let size_line = httparse::parse_chunk_size(&bytes[position..]).map_err(|_| malformed())?;
        let httparse::Status::Complete((line_bytes, size)) = size_line else {
            return check_body_size(bytes.len() as u64).map(|_| None);
        };
        let start = position + line_bytes;
        position = check_body_size(size.saturating_add(start as u64))? + b"\r\n".len();
        let Some(chunk) = bytes.get(start..position) else { return Ok(None) };
        body.extend_from_slice(chunk.strip_suffix(b"\r\n").ok_or_else(malformed)?);
        if size == 0 {
            return Ok(Some((body.into(), position)));
        }
    }
}

fn check_body_size(size: u64) -> Result<usize, HttpResponse> {
    if size > MAX_BODY_BYTES as u64 {
        return Err(Limit::Body.refusal());
    }
    Ok(size as usize)
}

/// Who may use a port.
#[derive(Clone, Default)]
pub struct Access {
    pub credentials: Option<Credentials>,
    /// The names that a Host header may have, beside the local ones.
    pub allowed_hosts: Vec<String>,
    /// Set for the port of the page, which has no credentials.
    pub page: Option<PageAccess>,
}

/// The token stays the same across restarts, and an open page keeps sending requests while another program may have the
/// port. So the page sends a key instead, which is worthless once this process has ended. `www/live.js` derives it too.
#[derive(Clone, Debug)]
pub struct PageAccess {
    pub token: String,
    /// Random for each start, and public.
    pub start_id: String,
}

impl PageAccess {
    fn admits(&self, given: &str) -> bool {
        let digest = Sha256::digest(format!("{} {}", self.start_id, self.token));
        let key: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        is_secret(given.as_bytes(), &self.token) || is_secret(given.as_bytes(), &key)
    }
}

impl Access {
    /// Checks the request's site, and then its credentials. In this order, another site cannot make the browser ask for
    /// the password.
    pub fn check(&self, request: &HttpRequest) -> Result<(), HttpResponse> {
        check_host(request, &self.allowed_hosts)?;
        if let Some(page) = &self.page {
            return check_page_request(request, page);
        }
        check_site(request)?;
        self.credentials.as_ref().map_or(Ok(()), |credentials| credentials.check(request.header("Authorization")))
    }
}

/// The files of the page are public, and frames without an origin load some of them. Only the page's address needs the
/// token, so that nobody takes the simulator for the running broker.
fn check_page_request(request: &HttpRequest, access: &PageAccess) -> Result<(), HttpResponse> {
    let (path, query) = request.path.split_once('?').unwrap_or((&request.path, ""));
    let has_body = ["Content-Length", "Transfer-Encoding"].iter().any(|name| request.header(name).is_some());
    let given = if path.starts_with("/api/") {
        check_site(request)?;
        request.header("Authorization").and_then(|value| value.strip_prefix("Bearer "))
    } else if request.method != "GET" || has_body {
        return Err(HttpResponse::error(405, "Use GET for the files of the page."));
    } else if path == "/" {
        query.split('&').find_map(|pair| pair.strip_prefix("token="))
    } else {
        return Ok(());
    };
    match access.admits(given.unwrap_or_default()) {
        true => Ok(()),
        false => {
            Err(HttpResponse::error(403, "The token is missing or wrong. Use the URL that the broker has printed."))
        }
    }
}

/// Compares all bytes, which takes the same time wherever they differ.
pub(super) fn is_secret(given: &[u8], secret: &str) -> bool {
    let difference = given.iter().zip(secret.bytes()).fold(0, |all, (one, other)| all | (one ^ other));
    given.len() == secret.len() && difference == 0
}

fn check_host(request: &HttpRequest, allowed_hosts: &[String]) -> Result<(), HttpResponse> {
    let host = request.header("Host");
    // A site can point its own domain at 127.0.0.1, and is then the same origin (DNS rebinding).
    if let Some(name) = host.map(host_name).filter(|name| !is_allowed_host(name, allowed_hosts)) {
        let message = format!(
            "The Host header names another machine. Use localhost, or allow the name with --allow-host {name} \
             (allowedHosts in the npm package)."
        );
        return Err(HttpResponse::error(403, &message));
    }
    Ok(())
}

/// Refuses a request that a web site has made a browser send. Every port needs this, with or without a password:
/// a browser reaches the loopback address, and adds the credentials of an earlier login.
fn check_site(request: &HttpRequest) -> Result<(), HttpResponse> {
    let host = request.header("Host");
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

/// Removes the port, because a tunnel can change it.
fn host_name(host: &str) -> &str {
    let has_port = |(_, port): &(&str, &str)| port.parse::<u16>().is_ok();
    host.rsplit_once(':').filter(has_port).map_or(host, |(name, _)| name).trim_matches(['[', ']'])
}

fn is_allowed_host(name: &str, allowed_hosts: &[String]) -> bool {
    let is_loopback = name.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    let allowed = allowed_hosts.iter().map(|host| host_name(host));
    is_loopback || allowed.chain(["localhost", "host.docker.internal"]).any(|known| known.eq_ignore_ascii_case(name))
}
