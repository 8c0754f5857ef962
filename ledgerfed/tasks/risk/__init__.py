"""The task `risk`: members fit one logistic regression or hazard model to their cases.

The route of a Newton step. Paths are under this package, or else under ledgerfed.

A task replaces steps 1 to 4 and the scores of the route in `ledgerfed.node.rounds`, and a scheme the gates
and step 8. For risk:

- Outcomes and modalities, or one table (docs/tasks/risk.md) with both, become standardised cases
  (`data/modalities/`, `model/cases/one_table.py`, `model/cases/cohort.py`).
- A regime gives the features a slope at each of its operating points (`model/features/regime.py`,
  `model/features/operating_points.py`, `model/features/products.py`).
- With a horizon, the time since entry becomes the intercepts of a baseline hazard
  (`data/modalities/cases/entry.py`, `model/baseline.py`, `model/predictions/since_entry.py`).
- New outcomes, a removed or corrected case, or a fit that has not converged start a round (`learner.py`,
  `due.py`, `refit_calls.py`).
- The cases that may be disclosed become a Newton step, with a vote on the ridge
  (`model/privacy/disclosure.py`, `model/privacy/holding_back.py`, `model/privacy/masking.py`,
  `model/task.py`).
- Validators apply the gates, and score each step against the others (`consensus/newton/gates.py`,
  `consensus/newton/scoring.py`, `results/risk/step_scores.py`).
- Each validator decides weights, penalties, the model and convergence (`consensus/newton/decision.py`,
  `consensus/newton/sizes.py`).
- What the defences changed is read from the ledger, or in a simulation from all rows, and put into words
  (`results/risk/defences.py`, `results/risk/defence_notes.py`, `simulation/defences.py`).
- A member blends the model with its own, and predicts (`model/personalisation/personal.py`,
  `model/predictions/predict.py`, `model/predictions/doubtful_values.py`).
- Risks are measured, with weights under censoring (`model/measures/measuring.py`, `data/censoring.py`);
  survival at entry, and recurring cases beside their elapsed time (`model/measures/time_alone.py`).
- A member exports the global model as JSON (`model/predictions/export.py`).
- A member withdraws a patient, and learns what remains (`withdrawal/erasing.py`, `withdrawal/history.py`).
"""
