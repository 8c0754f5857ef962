"""A member's side of fits under secure aggregation, with and without differential privacy."""
