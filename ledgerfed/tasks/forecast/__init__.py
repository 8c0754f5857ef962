"""The task `forecast`: members share a regression on lags, and each forecasts its own series.

The route of a forecast. Paths are under this package, or else under ledgerfed.

A forecast needs the member's table and a certified global model, and neither network nor chain.

1. `ledgerfed forecast` asks, or a running node does after a round or a change of its table
   (`cli/forecast.py`, `refresh.py`).
2. The table becomes series, and each is forecast by itself (`data/tables/`, `model/predict.py`,
   `model/one_series.py`).
3. The series is restated and prepared, and the member's families are fitted, validated and combined: the
   local forecast (`model/restating.py`, `model/views.py`, `model/candidates.py`, `model/selection.py`,
   `model/own_models.py`).
4. The personalised global model joins them, and past errors give the prediction intervals
   (`model/global_model.py`, `model/forecaster.py`, `model/intervals.py`).
5. A node stores each round's forecasts with the model's hash, and measures them later (`model/accuracy.py`).

Totals over periods and series add up the forecasts of step 4, and their past errors (`totals/`).
"""
