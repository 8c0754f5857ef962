"""What a member gets: forecasts with prediction intervals, from its own rows and the global model."""
