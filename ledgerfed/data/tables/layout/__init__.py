"""Finds a table's header, and which columns hold the target and the names of its series."""
