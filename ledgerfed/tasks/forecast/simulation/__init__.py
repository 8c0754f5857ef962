"""A forecast federation on one machine.

The route of a simulation:

1. `lf.simulate` or a command builds a `ForecastRequest` (`request.py`).
2. Its tables become the members' series, and its choices a `TrainingPlan` (`member_series.py`).
3. The members play the rounds of that plan (`rounds.py`), which leaves a `Played` (`played.py`).
4. `Simulation` forecasts from that (`trained_federation.py`). For a comparison it plays the same plan again,
   without the newest rows (`backtest.py`, `gains.py`, `comparison.py`).
"""
