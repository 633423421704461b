mod challenges;
mod course;
mod format;
mod player;
mod random_learner;
