"""The task `risk`: members fit one logistic regression or hazard model to their cases."""
