"""Simulates a federation on one machine: to try it on one's own data, and for studies."""
