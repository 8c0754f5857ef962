"""Negative controls: each figure is computed on generated data whose truth is known."""
