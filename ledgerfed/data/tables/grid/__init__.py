"""Splits rows into series, and puts each on a regular grid of times."""
