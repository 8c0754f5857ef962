"""The analyses of a statistics plan, from opened totals to tables, in integers (docs/protocol.md).

Internal: it may change in any release.
"""
