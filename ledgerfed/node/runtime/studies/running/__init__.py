"""Runs the studies that have started, each in a thread and within the site's limits."""
