"""`ledgerfed.simulate_network`: a network federation on one machine."""
