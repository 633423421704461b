//! `--ui`: the files of the page, and the token in its URL.

use std::borrow::Cow;
use std::path::PathBuf;
use std::{env, fs};

use shore_live::files::{FILE_HEADERS, PageFile, adapt_html};

use crate::private_directory::PrivateDirectory;
use crate::serve::random_token;

/// The paths and the contents. Empty unless `build.rs` has found a page.
const EMBEDDED_FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));

const NO_PAGE: &str = "--ui: this binary was built without the page. Use a released binary or \
    `npx kafka-shore --ui`, or build one with `cargo xtask binary`. For a page that `trunk build` has built from the \
    same sources, set SHORE_PAGE=dist";

/// Where the files of the page are.
pub enum Page {
    Embedded,
    Folder(PathBuf),
}

impl Page {
    pub fn find() -> Result<Self, String> {
        match env::var_os("SHORE_PAGE").filter(|folder| !folder.is_empty()).map(PathBuf::from) {
            Some(folder) if folder.join("index.html").is_file() => Ok(Self::Folder(folder)),
            _ if !EMBEDDED_FILES.is_empty() => Ok(Self::Embedded),
            Some(folder) => Err(format!("SHORE_PAGE: {} has no index.html; build the page first", folder.display())),
            None => Err(NO_PAGE.to_owned()),
        }
    }

    /// The head and the body of the response. `None` if the page has no such file.
    pub fn respond(&self, url_path: &str, start_id: &str) -> Option<(String, Cow<'static, [u8]>)> {
        let file = PageFile::at(url_path)?;
        let mut body = match self {
            Self::Embedded => Cow::Borrowed(EMBEDDED_FILES.iter().find(|(path, _)| *path == file.path)?.1),
            Self::Folder(folder) => Cow::Owned(fs::read(folder.join(&file.path)).ok()?),
        };
        if file.is_html() {
            body = Cow::Owned(adapt_html(&String::from_utf8_lossy(&body), start_id).into_bytes());
        }
        let length = body.len().to_string();
        let own =
            [("Content-Type", file.content_type), ("Cache-Control", file.cache_control), ("Content-Length", &length)];
        let headers: String =
            own.iter().chain(&FILE_HEADERS).map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        Some((format!("HTTP/1.1 200 OK\r\n{headers}\r\n"), body))
    }
}

/// An open page must get in again after a restart, so the token of a fixed port is kept in the user's home. The npm
/// package uses the same file. Without a usable home, each start has a new token.
pub fn token(port: u16) -> String {
    let Some(folder) = env::home_dir().filter(|_| port != 0).map(|home| home.join(".kafka-shore")) else {
        return random_token();
    };
    let name = format!("ui-token-{port}");
    let is_token = |text: &String| text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    fs::read_to_string(folder.join(&name)).ok().filter(is_token).unwrap_or_else(|| {
        let token = random_token();
        let _ = PrivateDirectory::at(&folder).write(&name, &token);
        token
    })
}
