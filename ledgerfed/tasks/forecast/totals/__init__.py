"""Totals of a member's forecasts over calendar periods and over its series. Nothing here leaves its machine.

1. `total.py` reads what is asked for, and `whole_periods.py` says which rows of the horizon each total has.
2. `sums.py` adds up forecasts, and the errors that the same forecasts had at earlier origins.
3. `intervals.py` makes the prediction intervals from those errors. `predict.py` runs these steps.
"""
