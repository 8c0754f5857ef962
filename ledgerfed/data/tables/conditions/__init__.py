"""Conditions and expressions on a table's rows, for `--where` and for the filters and columns of a plan."""
