mod course;
mod format;
mod player;
