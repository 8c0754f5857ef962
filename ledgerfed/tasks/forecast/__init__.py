"""The task `forecast`: members share a regression on lags, and each forecasts its own series.

Internal: it may change in any release.
"""
