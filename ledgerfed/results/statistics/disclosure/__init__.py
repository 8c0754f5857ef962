"""Statistical disclosure control: redacts and rounds a result.

Read `release` first, which states the rules. Then, by analysis:

- Table 1 and flows of patients: `counts`.
- Survival curves: `curves`, `risk_sets`, `rounded_estimates`.
- Regressions: `coefficients`, `regressions`, `small_cells`.
- Validations: `results.statistics.validation.release`.
"""
