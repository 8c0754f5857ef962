"""How a node and its federation stand, and what holds them up."""
