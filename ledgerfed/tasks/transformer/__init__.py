"""The task `transformer`: the built-in network, trained on the files of forecasts or of risks."""
