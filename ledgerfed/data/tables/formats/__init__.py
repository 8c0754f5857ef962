"""Reads and writes the cells of each kind of file or database."""
