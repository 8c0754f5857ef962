"""The results of a statistics study.

A study's plan lists its analyses. The rounds add up the members' sums, and leave one certified table for each
analysis. Read in this order:

1. `result` has the `AnalysisResult`, and `analysis` makes one of each certified table. It is exact, and for
   members and auditors. `failures` says why an analysis has none.
2. `kinds/` has the table of analyses, in which every step looks up what differs by kind. Its modules use:
   - Table 1: `describe`, `quartiles`, `differences`, `group_tests`.
   - Survival curves: `curves`, `survival`, `incidence`.
   - Regressions: `fits`, `estimable`, `methods`, `splines`, `contrasts`, `contrast_text`; for repeated
     measures, `freedom` and `visits`.
   - The validation of a risk model: `validation/`.
   - For several kinds: `words`, `parts`, `weights`, `sites`, `empty_groups`, `repeated_patients`.
3. `disclosure/` redacts and rounds that result for everybody else.
4. `tables` makes a `value.Table` of an exact or a released result, with `text`, `labels` and `site_plots`.

The main terms, and the modules that define them:

- plan, codebook: `protocol.statistics.analysis_plan`
- certified table, `min_cell`, `min_sites`: `words`
- plan with flags: `analysis`
- further table: `parts`
- release, redact, withhold: `disclosure.release`
- small cell: `disclosure.regressions`
- guard: `estimable`
- pull: `fits`
- stratum, record, leading group, horizon: see `validation/`
"""
