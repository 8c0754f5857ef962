"""Measures of risk models that need no private data, for members and auditors alike."""
