"""Who belongs to a federation: invitations, approvals, votes, and the federation file."""
