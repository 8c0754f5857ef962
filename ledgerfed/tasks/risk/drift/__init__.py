"""Watches the certified model on a member's later outcomes. Nothing of it is sent to other members.

1. `watch.py` sees the cases whenever the node reads its files;
2. `arrivals.py` keeps the order in which they came;
3. `measurement.py` gives them the certified model's risks, and groups them into periods;
4. `evidence.py` tests whether the calibration has changed between periods;
5. `store/drift_note.py` holds the warning for status, dashboard and metrics.
"""
