//! The state of the Flow view, and of the topology in the editor.
use std::rc::Rc;

use shore_view::message::{
    Application, ErrorText, Flow, FlowFocus, FlowQuery, Health, NodeContent, Screen, TracedRecord,
};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct FlowState {
    /// The cluster is the visitor's own Sandbox. No other cluster may use or change its saved code and configs.
    pub is_stored: bool,
    pub query: FlowQuery,
    pub graph: Option<Rc<Flow>>,
    pub applications: Rc<[Application]>,
    /// The application id and the source of the Java file in the editor.
    pub edited: Option<(Rc<str>, Rc<str>)>,
    /// The application whose file the editor should show, and a number that changes with each such request.
    pub revealed: (Rc<str>, u32),
    /// The application id and the index of the selected operator.
    pub operator: Option<(Rc<str>, usize)>,
    /// The id of the editor's last command.
    pub command: Option<u32>,
    pub result: Option<Result<Rc<str>, ErrorText>>,
    pub is_edited_since_command: bool,
    /// The id of the last other command. It may have changed a table or a file, which the screen does not have.
    pub finished_command: u32,
}

#[derive(Clone, Debug)]
pub enum FlowMsg {
    /// The Flow view, the editor and the dialogs all read this result, so the page asks once for all of them.
    Loaded(Vec<Application>, Option<Box<Flow>>),
    Focus(FlowFocus),
    Trace(Option<TracedRecord>),
    Search(Rc<str>),
    Choose(Rc<str>),
    /// Opens the editor with an application, and selects an operator.
    ShowCode(Rc<str>, Option<usize>),
    SetEdited(Option<(Rc<str>, Rc<str>)>),
    /// The caret has moved to this line.
    SelectLine(u32),
    CommandSent(u32),
}

impl FlowState {
    pub fn application(&self, id: &str) -> Option<&Application> {
        self.applications.iter().find(|application| *application.id == *id)
    }

    /// The id of the next application that the visitor adds. The first one is that of a sample file.
    pub fn unused_application_id(&self) -> Rc<str> {
        let mut ids = ["sales".to_owned()].into_iter().chain((1..).map(|number| format!("topology-{number}")));
        ids.find(|id| self.application(id).is_none()).unwrap_or_default().into()
    }

    /// The ids of the nodes that begin with a prefix such as `table:`, without it.
    pub fn node_names(&self, prefix: &str) -> Vec<String> {
        let nodes = self.graph.iter().flat_map(|graph| graph.layers.iter().flatten());
        let ids = nodes.flat_map(|node| match &node.content {
            NodeContent::Connector(_, Some(attached)) => vec![&node.id, &attached.id],
            _ => vec![&node.id],
        });
        ids.filter_map(|id| id.strip_prefix(prefix)).map(str::to_owned).collect()
    }

    /// The application in the editor, if it runs exactly that code. Only then do its line numbers apply.
    pub fn unchanged_application(&self) -> Option<&Application> {
        let (id, source) = self.edited.as_ref()?;
        self.application(id).filter(|application| application.source == *source)
    }

    /// Why the last command has failed, unless corrected code runs by now.
    pub fn rejection(&self) -> Option<ErrorText> {
        let error = self.result.clone()?.err()?;
        if !self.is_edited_since_command {
            return Some(error);
        }
        let text = format!("Before your edit: {}", error.text).into();
        self.unchanged_application().is_none().then_some(ErrorText { text, ..error })
    }

    pub fn has_unapplied_code(&self) -> bool {
        let Some((id, source)) = &self.edited else { return false };
        // A busy application may be restarting with that code.
        self.application(id).is_some_and(|it| it.source != *source && it.health() != Health::Busy)
    }

    pub(super) fn update(&mut self, message: FlowMsg, screen: &Screen) {
        match message {
            FlowMsg::Loaded(applications, graph) => {
                self.applications = applications.into();
                self.graph = graph.map(|graph| Rc::new(with_problems(*graph, screen)));
            }
            FlowMsg::Focus(focus) => {
                self.query = FlowQuery { focus, traced: self.query.traced.take(), ..FlowQuery::default() };
            }
            FlowMsg::Trace(record) => self.query.traced = record,
            FlowMsg::Search(text) => self.query.search = text,
            FlowMsg::Choose(choice) => self.query.choice = Some(choice),
            FlowMsg::ShowCode(id, operator) => {
                self.operator = operator.map(|index| (id.clone(), index));
                self.revealed = (id, self.revealed.1 + 1);
            }
            FlowMsg::SetEdited(edited) => {
                let is_same_file = edited.as_ref().map(|(id, _)| id) == self.edited.as_ref().map(|(id, _)| id);
                // An error stays while it is being corrected.
                self.result.take_if(|result| !is_same_file || result.is_ok());
                self.is_edited_since_command |= self.edited != edited;
                self.edited = edited;
            }
            FlowMsg::SelectLine(line) => {
                self.operator = self.unchanged_application().and_then(|application| {
                    Some((application.id.clone(), application.operators.iter().position(|it| it.line == line)?))
                });
            }
            FlowMsg::CommandSent(id) => {
                self.command = Some(id);
                self.result = None;
                self.is_edited_since_command = false;
                self.operator = None;
            }
        }
    }
}

/// Marks the groups that a finding is about. Only the screen has the findings.
fn with_problems(mut graph: Flow, screen: &Screen) -> Flow {
    for node in graph.layers.iter_mut().flatten() {
        let NodeContent::Group(client) = &mut node.content else { continue };
        let group = screen.groups.iter().find(|group| group.id == client.name);
        if let Some(problem) = group.and_then(|group| group.live.as_ref()?.problem.clone()) {
            client.error = Some(problem);
        }
    }
    graph
}
