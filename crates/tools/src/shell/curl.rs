//! `curl`, for requests to the HTTP services of the cluster.

use bytes::Bytes;
use shore_app::{HttpRequest, HttpResponse};

use super::commands::Launch;
use crate::process::Files;

/// How `curl` reports the response.
#[derive(Clone, Copy, Default)]
pub(super) struct CurlOutput {
    includes_head: bool,
    fails_on_errors: bool,
}

pub(super) fn launch(arguments: &[&str], files: &dyn Files) -> Result<Launch, String> {
    let mut method = None;
    let mut url = None;
    let mut body = None;
    let mut headers = Vec::new();
    let mut output = CurlOutput::default();
    let mut rest = arguments.iter().copied();
    while let Some(word) = rest.next() {
        let mut value = || rest.next().ok_or_else(|| format!("{word} needs a value"));
        match word {
            "-X" | "--request" => method = Some(value()?),
            "-d" | "--data" | "--data-binary" | "--data-raw" | "--json" => {
                let text = value()?;
                let file = text.strip_prefix('@').filter(|_| word != "--data-raw");
                body = Some(file.map_or(Ok(Bytes::from(text.to_owned())), |path| {
                    files.read(path).map_err(|reason| format!("{path}: {reason}"))
                })?);
            }
            "-H" | "--header" => {
                let (name, content) = value()?.split_once(':').ok_or("write a header as 'Name: value'")?;
                headers.push((name.to_owned(), content.trim().to_owned()));
            }
            // The proxy of the page accepts any credentials.
            "-u" | "--user" => value().map(drop)?,
            "-i" | "--include" => output.includes_head = true,
            "-f" | "--fail" => output.fails_on_errors = true,
            // There is no progress meter, certificate or redirect.
            "-s" | "-S" | "-sS" | "--silent" | "-k" | "-L" => {}
            _ if word.starts_with("-X") => method = Some(&word[2..]),
            _ if word.starts_with('-') => {
                return Err(format!("{word} is not supported here; the options are -X, -d, -H, -u, -i, -f and -s"));
            }
            _ => url = Some(word),
        }
    }
    let url = url.ok_or("the address is missing; try curl localhost:8082/topics")?;
    let address = url.split_once("://").map_or(url, |(_, rest)| rest);
    let (host, path) = address.find('/').map_or((address, "/"), |at| address.split_at(at));
    let path = path.to_owned();
    headers.push(("Host".to_owned(), host.to_owned()));
    let method = method.unwrap_or(if body.is_some() { "POST" } else { "GET" }).to_owned();
    Ok(Launch::Http(HttpRequest { method, path, headers, body: body.unwrap_or_default() }, output))
}

impl CurlOutput {
    pub fn format(self, response: &HttpResponse) -> String {
        let head = if self.includes_head { response.head().replace('\r', "") } else { String::new() };
        format!("{head}{}\n", response.body)
    }

    pub fn status(self, response: &HttpResponse) -> u8 {
        if self.fails_on_errors && response.status >= 400 { 22 } else { 0 }
    }
}
