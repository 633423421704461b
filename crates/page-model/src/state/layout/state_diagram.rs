//! State diagrams: the positions of the states and the transitions that are drawn.

/// A state in a diagram. `x` and `y` are the centre of its box.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StateBox {
    pub state: &'static str,
    /// The lines of text in its box.
    pub lines: &'static [&'static str],
    pub x: f64,
    pub y: f64,
    /// The text below a state without drawn transitions. It says when the state is reached.
    pub note: &'static str,
}

/// A state machine of the broker, laid out by hand.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StateDiagram {
    pub boxes: &'static [StateBox],
    /// The transitions that are drawn.
    pub transitions: &'static [(&'static str, &'static str)],
    pub width: f64,
    pub height: f64,
}

/// Half the size of a state's box.
pub const HALF_BOX: (f64, f64) = (47.0, 17.0);

const fn state_box(state: &'static str, lines: &'static [&'static str], x: f64, y: f64) -> StateBox {
    StateBox { state, lines, x, y, note: "" }
}

const fn dead(x: f64, y: f64, note: &'static str) -> StateBox {
    StateBox { note, ..state_box("Dead", &["Dead"], x, y) }
}

/// The states of a classic group.
pub const GROUP: StateDiagram = StateDiagram {
    boxes: &[
        state_box("Empty", &["Empty"], 52.0, 24.0),
        state_box("PreparingRebalance", &["Preparing", "Rebalance"], 52.0, 102.0),
        state_box("CompletingRebalance", &["Completing", "Rebalance"], 250.0, 102.0),
        state_box("Stable", &["Stable"], 250.0, 24.0),
        dead(250.0, 172.0, "after deletion"),
    ],
    transitions: &[
        ("Empty", "PreparingRebalance"),
        ("PreparingRebalance", "Empty"),
        ("PreparingRebalance", "CompletingRebalance"),
        ("CompletingRebalance", "PreparingRebalance"),
        ("CompletingRebalance", "Stable"),
        ("Stable", "PreparingRebalance"),
    ],
    width: 302.0,
    height: 206.0,
};

/// The states of a group with the consumer protocol.
pub const CONSUMER_GROUP: StateDiagram = StateDiagram {
    boxes: &[
        state_box("Empty", &["Empty"], 52.0, 24.0),
        state_box("Assigning", &["Assigning"], 52.0, 102.0),
        state_box("Reconciling", &["Reconciling"], 250.0, 102.0),
        state_box("Stable", &["Stable"], 250.0, 24.0),
    ],
    transitions: &[
        ("Empty", "Stable"),
        ("Stable", "Empty"),
        ("Empty", "Assigning"),
        ("Assigning", "Empty"),
        ("Stable", "Assigning"),
        ("Assigning", "Stable"),
        ("Assigning", "Reconciling"),
        ("Reconciling", "Assigning"),
        ("Reconciling", "Stable"),
        ("Stable", "Reconciling"),
    ],
    width: 302.0,
    height: 126.0,
};

/// The states of a transactional id.
pub const TRANSACTION: StateDiagram = StateDiagram {
    boxes: &[
        state_box("Empty", &["Empty"], 52.0, 92.0),
        state_box("Ongoing", &["Ongoing"], 176.0, 92.0),
        state_box("PrepareCommit", &["Prepare", "Commit"], 176.0, 20.0),
        state_box("CompleteCommit", &["Complete", "Commit"], 52.0, 20.0),
        state_box("PrepareAbort", &["Prepare", "Abort"], 176.0, 164.0),
        state_box("CompleteAbort", &["Complete", "Abort"], 52.0, 164.0),
        state_box("PrepareEpochFence", &["Prepare", "EpochFence"], 296.0, 128.0),
        dead(296.0, 38.0, "after expiry"),
    ],
    transitions: &[
        ("Empty", "Ongoing"),
        ("Ongoing", "PrepareCommit"),
        ("Ongoing", "PrepareAbort"),
        ("Ongoing", "PrepareEpochFence"),
        ("PrepareEpochFence", "PrepareAbort"),
        ("PrepareCommit", "CompleteCommit"),
        ("PrepareAbort", "CompleteAbort"),
        ("CompleteCommit", "Ongoing"),
        ("CompleteAbort", "Ongoing"),
        ("CompleteCommit", "Empty"),
        ("CompleteAbort", "Empty"),
    ],
    width: 348.0,
    height: 186.0,
};

/// The line of a transition, from the edge of one box to the edge of another.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Line {
    pub from: (f64, f64),
    pub to: (f64, f64),
}

impl StateDiagram {
    /// Finds a box by Kafka's name of its state.
    pub fn state_box(&self, state: &str) -> Option<&'static StateBox> {
        self.boxes.iter().find(|state_box| state_box.state == state)
    }

    /// The line of a transition. The lines of two opposite transitions are side by side.
    pub fn line(&self, from: &str, to: &str) -> Option<Line> {
        let from = self.state_box(from)?;
        let to = self.state_box(to)?;
        let has_reverse = self.transitions.contains(&(to.state, from.state));
        let dx = to.x - from.x;
        let dy = to.y - from.y;
        let length = dx.hypot(dy).max(1.0);
        let offset = if has_reverse { 6.0 } else { 0.0 };
        let offset_x = -dy / length * offset;
        let offset_y = dx / length * offset;
        let edge = |state_box: &StateBox, direction: f64, gap: f64| {
            let width = HALF_BOX.0 + gap;
            let height = HALF_BOX.1 + gap;
            let fraction = (width / dx.abs().max(0.001)).min(height / dy.abs().max(0.001));
            (state_box.x + dx * fraction * direction + offset_x, state_box.y + dy * fraction * direction + offset_y)
        };
        Some(Line { from: edge(from, 1.0, 1.0), to: edge(to, -1.0, 3.0) })
    }
}

#[cfg(test)]
mod tests {
    use shore_broker::group::StateName;
    use shore_broker::txn::TransactionState;

    use super::*;

    #[test]
    fn the_group_diagram_has_the_transitions_of_the_broker() {
        use StateName::*;
        for from in [Empty, PreparingRebalance, CompletingRebalance, Stable, Dead] {
            for to in [Empty, PreparingRebalance, CompletingRebalance, Stable] {
                let drawn = GROUP.transitions.contains(&(from.as_str(), to.as_str()));
                assert_eq!(drawn, from.can_transition_to(to), "{from:?} to {to:?}");
            }
        }
    }

    #[test]
    fn the_transaction_diagram_has_only_transitions_of_the_broker() {
        for (from, to) in TRANSACTION.transitions {
            let state =
                |name: &str| TransactionState::from_name(name).unwrap_or_else(|| panic!("{name} is not a state"));
            assert!(state(from).can_transition_to(state(to)), "{from} to {to}");
        }
    }

    #[test]
    fn all_states_and_lines_fit_into_the_diagram() {
        for diagram in [GROUP, TRANSACTION] {
            for state_box in diagram.boxes {
                assert!(
                    state_box.x - HALF_BOX.0 > 0.0 && state_box.x + HALF_BOX.0 < diagram.width,
                    "{}",
                    state_box.state
                );
                assert!(
                    state_box.y - HALF_BOX.1 > 0.0 && state_box.y + HALF_BOX.1 < diagram.height,
                    "{}",
                    state_box.state
                );
                let is_reached = diagram.transitions.iter().any(|(_, to)| *to == state_box.state);
                assert_eq!(is_reached, state_box.note.is_empty(), "{}", state_box.state);
            }
            for (from, to) in diagram.transitions {
                let line = diagram.line(from, to).expect("both states are in the diagram");
                assert!((line.from.0 - line.to.0).hypot(line.from.1 - line.to.1) > 8.0, "{from} to {to}");
            }
        }
    }
}
