"""A site's answers to the questions of a plan.

Internal: it may change in any release.
"""
