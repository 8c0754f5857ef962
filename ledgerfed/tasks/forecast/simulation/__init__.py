"""`ledgerfed.simulate`: a federation that forecasts, on one machine; backtests and baselines."""
