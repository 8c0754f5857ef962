"""Cross-site evaluation: before any round, each site's own model is evaluated at every other site.

1. A site trains alone from the first model, and scores every site's model on its rows (`local.py`).
2. The scores give each site a verdict, and warnings (`verdicts.py`, `result.py`). No round depends on them.

After the rounds, each site scores the last certified model in the same way (`last_model.py`).

`simulation.py` does both on one machine. A member of a consortium does its part (`member.py`) through a
folder of signed files (`folder.py`), because a study has no channel of its own until it has started.
"""
