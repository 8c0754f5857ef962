"""The task `statistics`: Table 1, survival curves and regressions over all members' rows, from sums alone.

The route of a statistics plan. Paths are under this package, or else under ledgerfed.

Under the scheme `sum`, the same rows answer one question after another, and every sum has all members (ADR
73).

Steps 1, 5, 8, 9 and 10 differ by the kind of analysis. They look it up in their layer's table: `kinds/`,
`consensus/totals/statistics/kinds/` or `results/statistics/kinds/`.

1. The founder's plan and codebook become the basis. Formulas and filters are parsed, never run as code, and
   each member derives the terms again (`plans/plan_file.py`, `plans/formula.py`, `plans/planning.py`,
   `data/tables/conditions/`, `protocol/statistics/analysis_plan.py`). A simulation takes its codebook from
   the rows (`pooled_plan.py`), and writes it without rare values (`shareable_plan.py`).
2. Each member states its size when it asks to join, and the founding copies the sizes into the roster
   (`node/runtime/summing.py`, `membership/declared_sizes.py`).
3. A site's file becomes a row for each patient, and a snapshot of them (`site_file.py`, `snapshot.py`).
4. The certified model gives the next question (`consensus/totals/plan.py`).
5. The rows answer with counts or the derivatives of a likelihood, as bounded integers
   (`site_sums/answers.py`, `site_sums/site_model.py`, `node/training/answers.py`,
   `consensus/totals/quantities.py`).
6. The journal holds the member to its rows and to the roster. The answer goes into secure aggregation, or is
   published (`node/rounds/secure/cohort.py`, `node/rounds/open_sums.py`).
7. Validators check each member's bounds, and add up the whole roster (`consensus/secure/entries.py`,
   `consensus/summed_round.py`).
8. They replay the plan with the new total. The model holds totals, next question and tables
   (`consensus/totals/statistics/`, `protocol/totals.py`).
9. Commands, REST and dashboard show members the same exact rows and notes (`results/statistics/analysis.py`,
   `results/study.py`).
10. What is meant for others, such as a report, passes one release function
    (`results/statistics/disclosure/release.py`).
"""
