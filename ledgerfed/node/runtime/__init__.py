"""Starts and stops a member's processes, and owns its directory."""
