"""A member's side of a round, whatever the task: what it gives, and its check of its own update."""
