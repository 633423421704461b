mod challenges;
mod course;
mod format;
mod incidents;
mod player;
mod random_learner;
