mod challenges;
mod course;
mod format;
mod incidents;
mod player;
mod practice;
mod random_learner;
