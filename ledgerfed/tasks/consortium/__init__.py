"""The task `consortium`: a federation that only keeps its members, so that they can propose studies.

Internal: it may change in any release.
"""
