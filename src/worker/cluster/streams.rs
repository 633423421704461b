//! Executes the commands for a Kafka Streams application.

use shore_streams::maven_project;
use shore_view::message::{FromWorker, StreamsCommand};

use super::Inner;

impl Inner {
    /// Returns a text for the Code tab.
    pub(super) fn execute_for_application(&mut self, id: &str, command: &StreamsCommand) -> Result<String, String> {
        let applications = &self.timeline.watcher().observer.applications;
        let settings = applications.settings(id, command, self.timeline.world());
        let compile = || settings.compile().map_err(|exception| exception.to_string());
        match command {
            StreamsCommand::Describe(_) => return Ok(compile()?.0.describe()),
            StreamsCommand::Export(source) => {
                let files = maven_project(source, &compile()?.1).map_err(|exception| exception.to_string())?;
                let files: Vec<_> = files.into_iter().map(|(path, text)| (format!("{id}/{path}"), text)).collect();
                let bytes = shore_web::archive::pack(files.iter().map(|(path, text)| (path.as_str(), text.as_bytes())));
                self.messages.push(FromWorker::Exported { name: format!("{id}.tar").into(), bytes });
                let caveat = "Declared types are not checked here, so javac may still find errors.";
                return Ok(format!("Unpack {id}.tar, and run: mvn -q compile exec:exec\n{caveat}"));
            }
            StreamsCommand::Stop => {}
            _ => {
                // A refused action would still fork a rewound run, and resume a lesson.
                compile()?;
            }
        }
        for action in applications.actions(id, command, self.timeline.world()) {
            self.act(&action.to_string())?;
        }
        Ok(String::new())
    }
}
