"""The shipped panels as cases for forecasts one step ahead by linear models, for studies to compare on."""
