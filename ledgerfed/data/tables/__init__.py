"""Reads users' tables into series, and writes tables for them.

The route of a table. Paths are under this package, or else under ledgerfed.

Nodes, `init` and simulations share steps 3 to 5 (`panels.py`), and a data frame enters at step 3
(`dataframe.py`).

1. A file or a query gives cells. Its header and its times are found, and rows without a time are left out
   (`read.py`, `formats/statistics_files.py`, `layout/headers.py`, `dates/time_axis.py`, `layout/dated.py`).
   So are the rows that fail the member's condition (`conditions/where.py`).
2. The target and the key columns are found (`layout/schema.py`, `layout/series_keys.py`), and any other
   column that divides the values is asked about (`layout/unlike_rows.py`, `questions.py`).
3. Rows are split into series, on each one's local clock (`grid/series_rows.py`).
4. The frequency is found, and rows are put on its grid or aggregated (`grid/regular.py`, `grid/resample.py`;
   `grid/over_time.py` for counters and for levels that are logged on change).
5. Doubtful values are left out, and covariates added (`values/outliers.py`, `panels.py`).
"""
