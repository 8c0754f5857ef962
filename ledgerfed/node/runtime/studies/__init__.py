"""A node's part in the studies of its consortium: agreeing on them, and running them.

Internal: it may change in any release.
"""
