"""A site's answers to the questions of a plan.

docs/protocol/statistics.md and docs/protocol/validation.md specify each question. Read in this order:
1. `answers.py` hands a question to the module of its kind of analysis, in `../kinds/`.
2. Table 1: `counts.py`.
3. Survival curves: `follow_up.py` counts life tables, and `curve_answers.py` adds weights and competing
   events.
4. Regressions: `cases.py` selects the rows, `narrowed_design.py` rescales their terms, `site_model.py`
   chooses the likelihood, and `fit_answers.py` answers each step of the fit.
5. The likelihoods: `likelihoods.py` for generalised linear models, `random_intercepts.py` for mixed ones,
   `partial_likelihood.py` and `common_baseline.py` for Cox models, and `subdistribution.py` for Fine and
   Gray's. `own_estimates.py` maximises one of them on the site's rows alone. `repeated_measures.py` has the
   sums of a model for repeated measures, and `grid_answers.py` those of adjusted means.
6. What the release of a regression needs to protect patients: `cross_answers.py` and `leverage.py`.
7. Validations: `validation_weights.py`, `validation_cases.py`, `validation_answers.py`, and
   `site_performance.py` for the site's own estimates.
8. `named_answers.py` gives the own estimates of a site that consents to be named.
"""
