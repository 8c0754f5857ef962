"""The task `statistics`: Table 1, survival curves and regressions over all members' rows, from sums alone.

Internal: it may change in any release.
"""
