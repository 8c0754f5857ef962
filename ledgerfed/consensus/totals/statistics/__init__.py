"""A plan's analyses, from opened totals to tables, in integers (docs/protocol/statistics.md).

Read `analyses` first, and then `kinds/`, which leads to the modules of each kind of analysis.
"""
