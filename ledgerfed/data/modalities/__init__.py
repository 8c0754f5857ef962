"""Modalities: tables, recordings and images with their own clocks, and the encoders that make features."""
