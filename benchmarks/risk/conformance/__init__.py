"""The conformance suite of risk models; docs/measurements/risk.md has its method and results."""
