//! The page's side of the terminals: which are shown, and what is typed but not yet entered.
//!
//! Their text belongs to the world. Terminals with odd numbers are in the left pane, so a shared or rewound run needs
//! no further state to be shown side by side.

use std::rc::Rc;

use shore_base::SmallMap;
use shore_tools::shell::{Completion, MAX_TERMINALS, TerminalView};

/// The state of the Terminal tab that does not rewind with the clock. A terminal is identified by its number.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Terminals {
    /// The input line of each terminal that the page has opened. The world opens a terminal with its first command.
    drafts: SmallMap<u32, Rc<str>>,
    /// The terminals in the order of their last use, newest last.
    used: Vec<u32>,
    /// The open completion menu.
    pub menu: Option<Menu>,
    /// Increases when the current terminal has to take the keyboard focus.
    pub focus_requests: u32,
    /// Increases when the input line of the current terminal changes in another way than by `Edit`.
    pub insertions: u32,
}

/// The completions of the current terminal's input line.
#[derive(Clone, Debug, PartialEq)]
pub struct Menu {
    pub completion: Rc<Completion>,
    /// The index of the highlighted candidate.
    pub chosen: usize,
}

/// A change of [`Terminals`].
#[derive(Clone, Debug)]
pub enum TerminalMsg {
    /// Shows a terminal, which may be new, and gives it the focus.
    Select(u32),
    /// A terminal has got the focus.
    Focused(u32),
    /// Forgets the input line of a terminal. A separate action closes the terminal in the world.
    Close(u32),
    /// The text of an input line has changed.
    Edit(u32, Rc<str>),
    /// Puts a command into the input line of a terminal that is not busy.
    Type(Rc<str>),
    /// The ways to continue this input line of a terminal have arrived.
    Complete(u32, Rc<str>, Completion),
    /// Highlights the candidate with this index.
    ChooseCompletion(usize),
    /// Puts the candidate with this index into the input line.
    InsertCompletion(usize),
    /// Discards the completions.
    CloseMenu,
}

impl Terminals {
    /// The numbers of the open terminals. There is always at least one.
    pub fn numbers(&self, views: &[Rc<TerminalView>]) -> Vec<u32> {
        let mut numbers: Vec<u32> = views.iter().map(|view| view.number).chain(self.drafts.keys().copied()).collect();
        numbers.sort_unstable();
        numbers.dedup();
        if numbers.is_empty() { vec![1] } else { numbers }
    }

    /// The terminal among `numbers` that was used last.
    pub fn current(&self, numbers: &[u32]) -> Option<u32> {
        self.used.iter().rev().chain(numbers).copied().find(|number| numbers.contains(number))
    }

    /// The number for a new terminal in the same pane as `neighbor`. `None` if `MAX_TERMINALS` are open.
    pub fn unused_number(numbers: &[u32], neighbor: u32) -> Option<u32> {
        (2 - neighbor % 2..)
            .step_by(2)
            .find(|number| !numbers.contains(number))
            .filter(|_| numbers.len() < MAX_TERMINALS)
    }

    /// What the visitor has typed in a terminal and not yet entered.
    pub fn draft(&self, number: u32) -> Rc<str> {
        self.drafts.get(&number).cloned().unwrap_or_default()
    }

    /// Applies a message. All but [`TerminalMsg::ChooseCompletion`] close the completion menu.
    pub fn update(&mut self, message: TerminalMsg, views: &[Rc<TerminalView>]) {
        let numbers = self.numbers(views);
        let current = self.current(&numbers).unwrap_or(1);
        let menu = self.menu.take();
        match message {
            TerminalMsg::Select(number) => {
                self.drafts.entry(current).or_default();
                self.drafts.entry(number).or_default();
                self.mark_used(number);
                self.focus_requests += 1;
            }
            TerminalMsg::Focused(number) => self.mark_used(number),
            TerminalMsg::Close(number) => {
                self.drafts.remove(&number);
                self.used.retain(|used| *used != number);
                self.focus_requests += 1;
            }
            TerminalMsg::Edit(number, text) => {
                self.drafts.insert(number, text);
            }
            TerminalMsg::Type(command) => {
                let is_idle = |number: &u32| !views.iter().any(|view| view.number == *number && view.running.is_some());
                let idle = [current].iter().chain(&numbers).copied().find(is_idle);
                let number = idle.or(Self::unused_number(&numbers, current + 1)).unwrap_or(current);
                self.set_draft(number, &command);
                self.update(TerminalMsg::Select(number), views);
            }
            TerminalMsg::Complete(number, line, completion) => self.complete(number, &line, completion),
            TerminalMsg::ChooseCompletion(chosen) => self.menu = menu.map(|menu| Menu { chosen, ..menu }),
            TerminalMsg::InsertCompletion(index) => {
                if let Some(menu) = menu {
                    self.insert(current, &menu.completion, index);
                }
            }
            TerminalMsg::CloseMenu => {}
        }
    }

    /// Inserts what all candidates have in common, and opens the menu if there are several.
    pub fn complete(&mut self, number: u32, line: &str, completion: Completion) {
        match &completion.candidates[..] {
            _ if *self.draft(number) != *line => {}
            [] => {}
            [_] => self.insert(number, &completion, 0),
            // The candidates are sorted, so the common prefix of the first and the last is common to all.
            [first, .., last] => {
                let common = first.word.chars().zip(last.word.chars()).take_while(|(one, other)| one == other);
                let common: String = common.map(|(character, _)| character).collect();
                self.set_draft(number, &format!("{}{common}", completion.before));
                self.menu = Some(Menu { completion: Rc::new(completion), chosen: 0 });
            }
        }
    }

    fn insert(&mut self, number: u32, completion: &Completion, index: usize) {
        let Some(candidate) = completion.candidates.get(index) else { return };
        let space = if candidate.word.ends_with('/') { "" } else { " " };
        self.set_draft(number, &format!("{}{}{space}", completion.before, candidate.word));
    }

    fn set_draft(&mut self, number: u32, text: &str) {
        self.drafts.insert(number, text.into());
        self.insertions += 1;
    }

    fn mark_used(&mut self, number: u32) {
        self.used.retain(|used| *used != number);
        self.used.push(number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_goes_to_a_terminal_that_is_not_busy() {
        // The busy terminals, the idle ones, and the one that gets the command.
        let cases: [(&[u32], &[u32], u32); 4] = [(&[], &[], 1), (&[1], &[], 2), (&[1], &[3], 3), (&[1, 2], &[], 4)];
        for (busy, idle, expected) in cases {
            let view = |&number: &u32| {
                let running = busy.contains(&number).then(|| "cat".to_owned());
                Rc::new(TerminalView { number, running, ..TerminalView::default() })
            };
            let views: Vec<_> = busy.iter().chain(idle).map(view).collect();
            let mut terminals = Terminals::default();
            terminals.update(TerminalMsg::Type("ls".into()), &views);
            assert_eq!(terminals.current(&terminals.numbers(&views)), Some(expected));
            assert_eq!(&*terminals.draft(expected), "ls");
        }
    }
}
