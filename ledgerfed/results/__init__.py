"""Turns a federation's certified documents into tables, figures and notes.

Nothing here needs a member's private rows, so a node, the REST API and an auditor with a bundle show the same
results. Read in this order:

1. `value` has `Results`, the form in which every task hands over its results. `csv_tables` writes its tables.
2. For every task: `updates` lists what each member sent, `conduct` tells a crash from cheating,
   `lighter_updates` says whose updates counted for less, and `member_models` which models and data they had.
3. For some tasks: `sums` under secure aggregation, `study` with a fixed plan, and `message_progress` where
   rounds carry messages.
4. For one task each: `statistics/`, `risk/` and `network/`.
"""
