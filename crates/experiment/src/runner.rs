//! Plays timed steps in a sealed world, and records them. Comparisons and the tests of challenges both run this way,
//! and differ only in their [`Probe`].

use shore_base::{Duration, Instant};
use shore_history::recording::{InitialState, Recording};
use shore_sim::{AddressedAction, Event, World};

use crate::ExperimentError;
use crate::scenario::{FaultedLeaders, Step};

/// A world, and the actions that it has performed since its start.
pub struct Runner {
    pub world: World,
    actions: Vec<(Instant, AddressedAction)>,
    leaders: FaultedLeaders,
}

/// Measures a run. An error ends the run.
pub trait Probe {
    /// The time between two calls of [`Self::sample`].
    fn interval(&self) -> Duration;

    /// Gets the events of the first cluster. [`World::second_events`] has those of the second.
    fn observe(&mut self, world: &World, events: &[Event]) -> Result<(), String>;

    /// Called after the steps that are due at the same time.
    fn sample(&mut self, world: &World) -> Result<(), String>;

    /// Called if the world has refused a step.
    fn handle_refusal(&mut self, step: &Step, reason: &str) -> Result<(), String>;
}

impl Runner {
    pub fn new(world: World) -> Self {
        Self { world, actions: Vec::new(), leaders: FaultedLeaders::default() }
    }

    /// Plays until `end`. The steps are sorted, and their times count from `origin`.
    pub fn play(
        &mut self,
        steps: &[Step],
        origin: Instant,
        end: Instant,
        probe: &mut dyn Probe,
    ) -> Result<(), ExperimentError> {
        let mut steps = steps.iter().peekable();
        while self.world.now() < end {
            let sample_at = end.min(self.world.now() + probe.interval());
            while let Some(step) = steps.next_if(|step| origin + step.at <= sample_at) {
                self.advance(origin + step.at, probe)?;
                if let Err(reason) = self.perform(step) {
                    probe.handle_refusal(step, &reason)?;
                }
            }
            self.advance(sample_at, probe)?;
            probe.sample(&self.world)?;
        }
        Ok(())
    }

    /// An encoded [`Recording`] of the run, which opens at `shown`. The world must have begun with `initial_state`.
    pub fn into_recording(self, initial_state: InitialState, shown: Instant) -> Result<Vec<u8>, ExperimentError> {
        let recording = Recording::of_actions(initial_state, self.actions, self.world.now(), shown);
        Ok(recording.encode().map_err(String::from)?)
    }

    fn advance(&mut self, to: Instant, probe: &mut dyn Probe) -> Result<(), String> {
        self.world.advance(to);
        // The disks are modelled, so no output needs handling.
        while self.world.poll().is_some() {}
        let events = self.world.events();
        probe.observe(&self.world, &events)
    }

    fn perform(&mut self, step: &Step) -> Result<(), String> {
        let action = self.leaders.resolve(step, &self.world)?;
        self.actions.push((self.world.now(), action.clone()));
        self.world.act_addressed(action)?;
        Ok(())
    }
}
