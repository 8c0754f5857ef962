"""A plan's analyses, from opened totals to tables, in integers (docs/protocol/statistics.md).

Internal: it may change in any release.
"""
