"""Chooses a new model's columns, with effects that depend on a regime, and interactions."""
