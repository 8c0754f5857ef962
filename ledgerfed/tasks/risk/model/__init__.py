"""Risk models: ridge logistic regression and discrete-time hazards, fitted by federated Newton steps.

Read in this order. Steps 4 to 6 decide what leaves a member, so a slip there discloses its subjects.

1. `cases/` turns a member's files into its cases, and `data_checks/` finds what would spoil a model.
2. `likelihood.py`, `baseline.py`, `imputation.py` and `shared_model.py` have the model's mathematics.
3. `features/` chooses a new model's columns.
4. `privacy/` decides which cases and values may stand behind an open update.
5. `task.py` makes an open update, with `newton.py`, `column_marks.py` and `ridge.py`; `trust.py` scores one.
6. `secure/` has the fits under secure aggregation: `sum_choice.py` picks the one in one pass (`sum_task.py`),
   by descent (`descent_task.py`) or with differential privacy (`noise_task.py`).
7. `personalisation/` makes a member's own models from the certified one, `measures/` says how well they do,
   and `predictions/` gives risks.
"""
