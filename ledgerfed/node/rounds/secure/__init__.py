"""A node's roles in secure sums: dealer, holder and opener. Open federations never import them.

The route of a sum under secure aggregation. Paths are under this package, or else under ledgerfed.

With `privacy = "secure-sum"`, a round keeps its phases, and opens only the sum (ADR 71, who learns what
(docs/trust/privacy-methods.md)).

1. Patients, or a span of time, that have been in no sum become a bounded vector of integers
   (`tasks/risk/model/secure/sum_task.py`, `tasks/forecast/model/training/batches.py`,
   `tasks/forecast/model/training/sums.py`, `node/training/bounded_update.py`).
2. The member shares it and proves its bound. Its leaf binds commitments and proof (`dealer.py`,
   `consensus/secagg/`).
3. After the seal it journals the values as spent. Holders fetch and check their shares, and give receipts
   (`spending.py`, `holder.py`, `consensus/secure/entries.py`).
4. The anchored receipts give the roster. Holders sign it, and publish their shares of the sum
   (`consensus/secure/roster.py`, `opener.py`).
5. Validators and auditors check proofs, signatures and total (`consensus/secure/verification.py`).
6. The total gives the federated standardisation, or a Newton step of either task
   (`consensus/newton/totals.py`, `consensus/newton/sums.py`, `consensus/information/sums.py`,
   `consensus/aggregation/bounded_step.py`).

Under differential privacy, `tasks/risk/model/secure/noise_task.py` and `consensus/newton/noisy_sums.py` take
the place of steps 1 and 6. Only `tasks/risk/model/secure/noise.py` imports OpenDP.

A risk model takes that one pass only with `batches` or `epsilon`. Otherwise it is fitted by descent on the
same patients in every sum (ADR 74), and these take the place of steps 1 and 6:

- New outcomes at enough members, or one member's call, start a refit (`tasks/risk/fits.py`,
  `tasks/risk/fit_calls.py`).
- The member chooses the patients of a fit, and counts their uses (`tasks/risk/model/secure/fit_patients.py`,
  `tasks/risk/model/secure/descent_task.py`).
- They become a direction, and later clipped gradients, with noise (`tasks/risk/model/secure/gradients.py`).
- The member proves how far its direction agrees with the others', and the test rejects reversed ones
  (`consensus/secagg/nearness.py`, `consensus/newton/agreement.py`).
- Each total gives a step. The manifest holds the fit's state, and the last step gives the model
  (`consensus/newton/gradient_steps.py`, `consensus/newton/descent.py`, `protocol/risk/descent.py`).
- Commands, REST and audit read where the fit stands, and whom its test left out
  (`results/risk/descent_progress.py`).
- A member rebuilds intervals and missing modalities from its own cases
  (`tasks/risk/model/personalisation/own_information.py`, `tasks/risk/model/imputation.py`).
"""
