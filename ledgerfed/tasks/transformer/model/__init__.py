"""The built-in Transformer: its architecture, its clients, and its inputs for forecasts and risks."""
