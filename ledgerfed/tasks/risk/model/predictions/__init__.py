"""Predicts risks with their reasons and doubts, and exports the model."""
