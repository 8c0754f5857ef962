"""Programs as a user of release 80fc69b wrote them; each `run(folder)` returns what it found.

NAME.json is what NAME.py found with that release. With its code installed, in tests/compat/:

    python -m programs NAME [BUNDLE] > programs/NAME.json
"""
