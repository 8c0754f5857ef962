"""How a node reaches its chain, and hosts, copies, moves or recovers the embedded one.

Internal: it may change in any release.
"""
