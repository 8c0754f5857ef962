"""A member's local model, and the personal one that it blends with the global model."""
