"""The analysis `validate`, from opened totals to its table, in integers.

0. With a horizon, each stratum decides whose rows give its censoring weights (`follow_up.py`).
1. Each stratum counts its patients, and adds up outcomes, risks and squared errors (`strata.py`).
2. The sites find the pooled distribution of each score, without outcomes (`ranks.py`).
3. Outcomes in bins of the score, and each row's placement, give the AUROC and its error (`performance.py`).
4. Two logistic regressions give the calibration intercept and slope (`calibration.py`).
5. Moments of the sites' own estimates give their heterogeneity (`heterogeneity.py`).
6. The pairs of patients at the same site give the AUROC within sites (`within_sites.py`).

All strata, and steps 2 and 4 to 6, share their sums (`questions.py`); `analysis.py` puts the table together.
"""
