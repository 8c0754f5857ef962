"""Byzantine-robust aggregation rules that weigh whole updates, in exact integers; one rule a file.

No rule sees the n updates themselves, only their Gram matrix (`distances.py`). So its cost does not depend on
the model's size. Each rule takes that matrix, the number f of updates that may be `hostile`, and `ranks` that
break ties, and returns a weight for each update.

Begin with `weighing.py`, the table of the rules. `weights.py` and `distances.py` hold what they share.
"""
