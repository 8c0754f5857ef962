"""The validation of a risk model, from its certified table to rows, notes, text and charts.

A validation measures how well predicted risks fit the outcomes: discrimination by the AUROC, calibration by
intercept, slope and a table of risk groups, and clinical use by a decision curve of net benefit. The
certified table has the sums for each group: all patients, those inside and outside the model's training, and
each subgroup. A result has a row for each.

- `exact` puts together what members see, from `groups` (the rows), `cells` (the calibration table and the
  decision curve), `spread` (differences between sites), `censoring` and `notes`. `model` adds the notes on a
  certified model's inputs.
- `release` and `rounding` redact and round that for other readers.
- `text`, `charts` and `doubts` render either; the headline is in `headline`.

`groups` defines stratum and record, `cells` cell and risk group, `censoring` the horizon, and `exact` the
leading group.
"""
