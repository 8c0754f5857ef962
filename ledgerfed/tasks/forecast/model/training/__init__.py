"""From a member's series to its update, and from other members' updates to their scores.

Internal: it may change in any release.
"""
