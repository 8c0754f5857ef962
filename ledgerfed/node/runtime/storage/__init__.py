"""A member's directory: its files, backups, upgrades, index and exports.

Internal: it may change in any release.
"""
