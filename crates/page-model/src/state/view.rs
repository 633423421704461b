//! Which view fills the main region of the page.

use super::App;

/// A view of the main region. The pages for topics, schemas and security are routes instead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum View {
    #[default]
    Brokers,
    Flow,
    /// The figure of a lesson's page.
    Figure,
    /// The topics and services of a running broker.
    Overview,
    BothClusters,
    Compare,
    /// How to connect to a running broker.
    Connect,
}

/// The visitor's choice of a [`View`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ViewChoice {
    /// `None` leaves the choice to the page.
    pub(super) chosen: Option<View>,
    /// Brokers or Flow, whichever was chosen last. The other views return to it.
    pub(super) stage: View,
}

impl ViewChoice {
    /// Leaves the choice to the page, which shows Flow or Brokers unless the cluster needs another view.
    pub fn with_stage(is_flow: bool) -> Self {
        Self { chosen: None, stage: if is_flow { View::Flow } else { View::Brokers } }
    }

    pub fn prefers_flow(self) -> bool {
        self.stage == View::Flow
    }

    pub(super) fn choose(&mut self, view: View) {
        self.chosen = Some(view);
        if matches!(view, View::Brokers | View::Flow) {
            self.stage = view;
        }
    }
}

impl App {
    /// The chosen view if the page can show it now. Otherwise the first one that suits the cluster.
    pub fn view(&self) -> View {
        if self.awaits_first_client() {
            return View::Connect;
        }
        let own_topics = self.screen.topics.iter().filter(|topic| !topic.name.starts_with('_'));
        let overview = (own_topics.count() > 1).then_some(View::Overview);
        let candidates = [self.view_choice.chosen, Some(View::Figure), Some(View::BothClusters), overview];
        candidates.into_iter().flatten().find(|view| self.can_show(*view)).unwrap_or(self.view_choice.stage)
    }

    /// Whether the page has this view now.
    pub fn can_show(&self, view: View) -> bool {
        match view {
            View::Brokers | View::Flow => true,
            View::Figure => self.figure().is_some(),
            View::Overview | View::Connect => self.source.has_outside_clients(),
            View::BothClusters => self.screen.clusters.is_some(),
            View::Compare => self.source.controls_time() && self.compare.open_run.is_none(),
        }
    }

    /// Whether the visitor is in Compare, or watches one of its runs.
    pub fn is_comparing(&self) -> bool {
        self.view_choice.chosen == Some(View::Compare) || self.compare.open_run.is_some()
    }

    fn awaits_first_client(&self) -> bool {
        let has_records = || self.screen.topics.iter().any(|topic| topic.partitions.iter().any(|it| it.log_end > 0));
        self.screen.live.as_ref().is_some_and(|status| !status.has_had_clients && !has_records())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{CompareMsg, Msg};

    #[test]
    fn other_views_return_to_the_last_stage() {
        let show = |view| Msg::ShowView(view);
        let open_run = |run| Msg::Compare(CompareMsg::SetOpenRun(run));
        let steps = [
            (show(View::Flow), View::Flow),
            (show(View::BothClusters), View::Flow),
            (show(View::Compare), View::Compare),
            (open_run(Some(Default::default())), View::Flow),
            (show(View::Brokers), View::Brokers),
            (open_run(None), View::Compare),
            (Msg::Compare(CompareMsg::EditOnStage), View::Brokers),
        ];
        let mut app = App::default();
        for (message, expected) in steps {
            app = app.reduce(message.clone());
            assert_eq!(app.view(), expected, "after {message:?}");
        }
    }
}
