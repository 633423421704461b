"""What the two adapters share: the program's process, and clients of the core with a blocking interface.

- `main` starts a program, and `errors` reports its exceptions.
- `scheduler` blocks a thread, and `threads` builds Python's threads and locks on that.
- `producer`, `consumer` and `admin` drive the clients of the core. They know neither library.
- `host` calls JavaScript.
"""
