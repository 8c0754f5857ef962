"""How a node and its federation stand, and what holds them up.

Internal: it may change in any release.
"""
