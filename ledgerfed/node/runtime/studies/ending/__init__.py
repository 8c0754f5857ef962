"""Closes a study, writes its final bundle, and serves its evidence until that is erased."""
