"""What `init`, `invite`, `join`, `approve`, `up` and `study` do, for the command line and for Python alike.

Internal: it may change in any release.
"""
