"""The scheme `newton`: updates are Newton steps of a ridge logistic regression."""
