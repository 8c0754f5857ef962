"""The exact result of each kind of analysis, its release, and how both are shown.

Read `kind` for what a row has, `table` for the rows, and then the module of a kind. Each module goes in the
order of a row: the exact result, its failures, its release, and its grids and figures.
"""
