"""What `init`, `invite`, `join`, `approve` and `up` do, for the command line and for Python alike.

Internal: it may change in any release.
"""
