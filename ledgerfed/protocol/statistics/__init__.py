"""The documents of a statistics plan.

Read `analysis_plan` first. `fit_methods` has the options of its regressions, `validation` the analysis of a
risk model, and `certified_model` that model itself. `plan_words` describes the methods for people.
"""
