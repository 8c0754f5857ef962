"""What `init`, `invite`, `join`, `approve`, `up` and `study` do, for the command line and for Python."""
