"""Who belongs to a federation: invitations, approvals, votes, and the federation file.

Internal: it may change in any release.
"""
