"""Makes cases with their outcomes, from a table of outcomes or an event log."""
