"""Reads dates, times and periods as people write them, and finds the columns that hold them."""
