"""The results of a statistics study.

A study's plan lists its analyses. The rounds add up the members' sums, and leave one *certified table* for
each analysis: a JSON object of exact totals and estimates. Read in this order:

1. `analysis` makes an `AnalysisResult` of each certified table. It is exact, and for members and auditors.
   - Table 1: `describe`, `quartiles`, `differences`.
   - Survival curves: `curves`, `survival`, `incidence`.
   - Regressions: `fits`, `estimable`, `methods`, `splines`.
   - The validation of a risk model: `validation/`.
   - For several kinds: `words`, `parts`, `weights`, `sites`.
2. `disclosure/` redacts and rounds that result for everybody else.
3. `tables` makes a `value.Table` of an exact or a released result, with `text`, `labels` and `site_plots`.

Internal: it may change in any release.
"""
