"""Which sums each kind of analysis asks for.

Read `kind` for what a row has, `table` for the rows, and then the module of a kind.
"""
