"""The core assigns the partitions, so these classes only have the names of its assignors."""
