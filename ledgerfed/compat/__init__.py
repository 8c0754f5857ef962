"""Released commands, flags and Python names, as thin adapters over today's code (docs/how-to/upgrading.md).

Rules:
- nothing here is ever removed, and nothing here is a second implementation;
- an old spelling is hidden from `--help`, and says on stderr what replaces it; stdout stays as it was.
"""
