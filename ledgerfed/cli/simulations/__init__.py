"""The parts of `ledgerfed simulate`.

`cli/simulate.py` runs them. Read in this order:

1. `line` declares the flags, and `roles` settles whether its tables hold series or patients.
2. Series: `forecast_roles`, then `forecast`, then `forecast_report`.
3. Patients or machines: `risk_roles` and `risk_questions`, then `risk`, then `risk_report`.
4. Networks: `flower_app`.
5. `text` prints the verdict and the notes of any task.
"""
