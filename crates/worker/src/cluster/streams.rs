//! Executes the commands for a Kafka Streams application.

use shore_page_model::protocol::FromWorker;
use shore_streams::maven_project;
use shore_view::message::{ErrorText, StreamsCommand};

use super::Inner;

impl Inner {
    /// Returns a text for the editor.
    pub(super) fn execute_for_application(&mut self, id: &str, command: &StreamsCommand) -> Result<String, ErrorText> {
        let applications = &self.timeline.watcher().observer.side(self.side()).applications;
        let settings = applications.settings(id, command, self.shown_world());
        match command {
            StreamsCommand::Describe(_) => return Ok(settings.compile()?.0.describe()),
            StreamsCommand::Export(source) => {
                let files = maven_project(source, &settings.compile()?.1)?;
                let files: Vec<_> = files.into_iter().map(|(path, text)| (format!("{id}/{path}"), text)).collect();
                let bytes = shore_wasm_storage::archive::pack(
                    files.iter().map(|(path, text)| (path.as_str(), text.as_bytes())),
                );
                self.messages.push(FromWorker::Exported { name: format!("{id}.tar").into(), bytes });
                let caveat = "Declared types are not checked here, so javac may still find errors.";
                return Ok(format!("Unpack {id}.tar, and run: mvn -q compile exec:exec\n{caveat}"));
            }
            StreamsCommand::Stop => {}
            _ => {
                // A refused action would still fork a rewound run, and resume a lesson.
                settings.compile()?;
            }
        }
        for action in applications.actions(id, command, self.shown_world()) {
            self.act(action)?;
        }
        Ok(String::new())
    }
}
