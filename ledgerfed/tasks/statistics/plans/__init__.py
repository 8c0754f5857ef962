"""Makes a plan from what a person writes.

Internal: it may change in any release.
"""
