"""The task `risk`: members fit one logistic regression or hazard model to their cases.

Internal: it may change in any release.
"""
