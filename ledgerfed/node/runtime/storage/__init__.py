"""A member's directory: its files, backups, upgrades, index and exports."""
