//! `curl`, for requests to the HTTP services of the cluster.

use bytes::Bytes;
use shore_app::external::External;
use shore_app::{HttpRequest, HttpResponse};

use super::commands::Launch;
use super::files::{self, View};
use super::flags::Flags;
use crate::process::{Files, Io, Job};

const MAX_BODY_BYTES: usize = 4 << 20;
const STATUS_VARIABLE: &str = "%{http_code}";
const HTTP_ERROR: u8 = 22;
const WRITE_ERROR: u8 = 23;

#[derive(Clone, Default)]
struct Curl {
    /// `None` once it is sent.
    request: Option<HttpRequest>,
    /// With `-d @-`, the body so far.
    input: Option<Vec<u8>>,
    response: Option<HttpResponse>,
    includes_head: bool,
    fails_on_errors: bool,
    /// An absolute path.
    output_file: Option<String>,
    /// The text of `-w`.
    trailer: Option<String>,
    status: Option<u8>,
}

pub(super) fn launch(arguments: &[&str], files: &View) -> Result<Launch, String> {
    let mut method = None;
    let mut url = None;
    let mut body = None;
    let mut headers = Vec::new();
    let mut curl = Curl::default();
    let mut flags = Flags::new(arguments);
    while let Some(word) = flags.next() {
        match &*word {
            "-X" | "--request" => method = Some(flags.value(&word)?),
            "-d" | "--data" | "--data-binary" | "--data-raw" | "--json" => {
                let text = flags.value(&word)?;
                body = Some(match text.strip_prefix('@').filter(|_| word != "--data-raw") {
                    Some("-") => {
                        curl.input = Some(Vec::new());
                        Bytes::new()
                    }
                    Some(path) => files.read(path).map_err(|reason| format!("{path}: {reason}"))?,
                    None => text.to_owned().into(),
                });
            }
            "-H" | "--header" => {
                let (name, content) = flags.value(&word)?.split_once(':').ok_or("write a header as 'Name: value'")?;
                headers.push((name.to_owned(), content.trim().to_owned()));
            }
            // The proxy of the page accepts any credentials.
            "-u" | "--user" => flags.value(&word).map(drop)?,
            "-i" | "--include" => curl.includes_head = true,
            "-f" | "--fail" => curl.fails_on_errors = true,
            "-o" | "--output" => curl.output_file = Some(files.absolute(flags.value(&word)?)),
            "-w" | "--write-out" => curl.trailer = Some(read_trailer(flags.value(&word)?)?),
            // There is no progress meter, certificate or redirect.
            "-s" | "--silent" | "-S" | "--show-error" | "-k" | "--insecure" | "-L" | "--location" => {}
            "--url" => url = Some(flags.value(&word)?.to_owned()),
            _ if word.starts_with('-') => {
                return Err(format!(
                    "{word} is not supported here; the options are -X, -d, -H, -u, -i, -f, -o, -w and -s"
                ));
            }
            _ if url.is_some() => return Err(format!("{word} would be a second address; check the quotes")),
            _ => url = Some(word),
        }
    }
    let url = url.ok_or("the address is missing; try curl localhost:8082/topics")?;
    let address = url.split_once("://").map_or(&*url, |(_, rest)| rest);
    let (host, path) = address.find('/').map_or((address, "/"), |at| address.split_at(at));
    headers.push(("Host".to_owned(), host.to_owned()));
    let method = method.unwrap_or(if body.is_some() { "POST" } else { "GET" }).to_owned();
    curl.request = Some(HttpRequest { method, path: path.to_owned(), headers, body: body.unwrap_or_default() });
    Ok(Launch::Job(Box::new(curl), None))
}

fn read_trailer(text: &str) -> Result<String, String> {
    if text.replace(STATUS_VARIABLE, "").contains("%{") {
        return Err(format!("the only variable of -w is {STATUS_VARIABLE} here"));
    }
    Ok(text.replace("\\n", "\n"))
}

impl Job for Curl {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        if let Some(body) = &mut self.input {
            body.extend_from_slice(&io.read_available());
            if body.len() > MAX_BODY_BYTES {
                io.print_error("curl: a body can have at most 4 MiB here");
                return Some(1);
            }
        }
        self.status
    }

    fn next_request(&mut self, io: &mut Io) -> Option<HttpRequest> {
        if self.reads_input() && !io.is_at_end_of_input() {
            return None;
        }
        let request = self.request.take()?;
        Some(HttpRequest { body: self.input.take().map_or(request.body, Into::into), ..request })
    }

    fn handle_response(&mut self, _io: &mut Io, response: &HttpResponse) {
        self.response = Some(response.clone());
    }

    fn use_external(&mut self, io: &mut Io, external: &mut External) {
        let Some(response) = self.response.take() else { return };
        self.status = Some(if self.fails_on_errors && response.status >= 400 { HTTP_ERROR } else { 0 });
        let head = if self.includes_head { response.head().replace('\r', "") } else { String::new() };
        let text = head + &response.body;
        match &self.output_file {
            Some(path) => {
                if let Err(reason) = files::write(&mut external.files, path, text.as_bytes(), false) {
                    io.print_error(&format!("curl: {path}: {reason}"));
                    self.status = Some(WRITE_ERROR);
                }
            }
            None if self.trailer.is_some() => io.write(text),
            None => io.print(&text),
        }
        if let Some(trailer) = &self.trailer {
            io.write(trailer.replace(STATUS_VARIABLE, &response.status.to_string()));
        }
    }

    fn reads_input(&self) -> bool {
        self.input.is_some()
    }
}
