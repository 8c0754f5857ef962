"""`ledgerfed.simulate_risk`: a risk federation on one machine."""
