"""Reads numbers and levels from cells, and leaves out the values that look wrong."""
