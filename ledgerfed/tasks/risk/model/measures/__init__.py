"""Measures how well the models do on a member's cases, and how far those cases count."""
