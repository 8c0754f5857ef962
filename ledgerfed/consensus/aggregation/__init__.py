"""Sums the updates of a round into one model by robust rules, exactly, in integers."""
