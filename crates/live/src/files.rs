//! Maps the URLs of the page's port to the files of the built page.

/// The simulator has the same files as the page, below this path.
const SIMULATOR: &str = "simulator/";

/// The response headers of each file. The URL of the page has its token, so no request may name that URL.
pub const FILE_HEADERS: [(&str, &str); 3] =
    [("Referrer-Policy", "origin"), ("X-Content-Type-Options", "nosniff"), ("X-Frame-Options", "SAMEORIGIN")];

/// A file of the built page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageFile {
    /// Relative to the folder of the page. It has no part that leads out of that folder.
    pub path: String,
    pub content_type: &'static str,
    pub cache_control: &'static str,
}

impl PageFile {
    /// `None` if the page can have no such file. The query is ignored.
    pub fn at(url_path: &str) -> Option<Self> {
        let url_path = url_path.split('?').next()?.strip_prefix('/')?;
        let path = match url_path.strip_prefix(SIMULATOR) {
            Some(path) => path,
            None if matches!(url_path, "" | "manifest.json") || url_path.starts_with("assets/") => url_path,
            None => return None,
        };
        let path = if path.is_empty() || path.ends_with('/') { format!("{path}index.html") } else { path.to_owned() };
        let is_plain = |part: &str| {
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
            !part.is_empty() && !part.starts_with('.') && part.bytes().all(is_allowed)
        };
        if !path.split('/').all(is_plain) {
            return None;
        }
        let content_type = match path.rsplit('.').next()? {
            "html" => "text/html; charset=utf-8",
            "js" => "text/javascript",
            "css" => "text/css",
            "wasm" => "application/wasm",
            "svg" => "image/svg+xml",
            "json" => "application/json",
            _ => "text/plain; charset=utf-8",
        };
        // The name of an asset has the hash of its content.
        let cache_control = if path.starts_with("assets/") { "max-age=31536000, immutable" } else { "no-store" };
        Some(Self { path, content_type, cache_control })
    }

    /// Whether [`adapt_html`] must change the content.
    pub fn is_html(&self) -> bool {
        self.path.ends_with(".html")
    }
}

/// Adds the id from which the page derives its key.
///
/// A broker has no documentation to link to. And a service worker would keep the page after an update of the broker.
pub fn adapt_html(html: &str, start_id: &str) -> String {
    let html = html.replacen("<html", &format!("<html data-start=\"{start_id}\""), 1);
    html.replacen(" data-docs", "", 1).replacen(" data-offline", "", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_leads_to_a_file_within_the_page_or_to_none() {
        let cases = [
            ("/?token=secret", Some("index.html")),
            ("/assets/app-12ab.js", Some("assets/app-12ab.js")),
            ("/simulator/", Some("index.html")),
            ("/simulator/learn/acks/?embed", Some("learn/acks/index.html")),
            ("/index.html", None),
            ("/learn/", None),
            ("/assets/../../etc/passwd", None),
            ("/assets/%2e%2e/secret", None),
            ("/assets/..\\secret", None),
            ("/simulator//etc/passwd", None),
            ("/simulator/C:/secret", None),
            ("/simulator/.git/config", None),
            ("assets/app.js", None),
        ];
        for (url, path) in cases {
            assert_eq!(PageFile::at(url).map(|file| file.path).as_deref(), path, "{url}");
        }
    }
}
