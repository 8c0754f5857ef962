"""The task `risk`: members fit one logistic regression or hazard model to their cases.

The route of a Newton step. Paths are under this package, or else under ledgerfed.

A task replaces steps 1 to 4 and the scores of the route in `ledgerfed.node.rounds`, and a scheme the gates
and step 8. For risk:

- Outcomes and modalities, or one table (docs/how-to/one-table.md) with both, become standardised cases
  (`data/modalities/`, `model/one_table.py`, `model/cohort.py`).
- A regime gives the features a slope at each of its operating points (`model/regime.py`,
  `model/operating_points.py`, `model/products.py`).
- With a horizon, the time since entry becomes the intercepts of a baseline hazard
  (`data/modalities/entry.py`, `model/baseline.py`, `model/since_entry.py`).
- New outcomes, a removed or corrected case, or a fit that has not converged start a round (`learner.py`,
  `due.py`, `refit_calls.py`).
- The cases that may be disclosed become a Newton step, with a vote on the ridge (`model/disclosure.py`,
  `model/holding_back.py`, `model/masking.py`, `model/task.py`).
- Validators apply the gates, and score each step against the others (`consensus/newton/gates.py`,
  `consensus/newton/scoring.py`, `results/risk/step_scores.py`).
- Each validator decides weights, penalties, the model and convergence (`consensus/newton/decision.py`,
  `consensus/newton/sizes.py`).
- What the defences changed is read from the ledger, or in a simulation from all rows, and put into words
  (`results/risk/defences.py`, `results/risk/defence_notes.py`, `simulation/defences.py`).
- A member blends the model with its own, and predicts (`model/personal.py`, `model/predict.py`,
  `model/doubtful_values.py`).
- Risks are measured, with weights under censoring (`model/measuring.py`, `data/censoring.py`); survival at
  entry, and recurring cases beside their elapsed time (`model/time_alone.py`).
- A member exports the global model as JSON (`model/export.py`).
- A member withdraws a patient, and learns what remains (`withdrawal/erasing.py`, `withdrawal/history.py`).
"""
