"""Risk models: ridge logistic regression and discrete-time hazards, fitted by federated Newton steps."""
