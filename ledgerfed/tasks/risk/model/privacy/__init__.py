"""Decides which cases and values may stand behind an open update."""
