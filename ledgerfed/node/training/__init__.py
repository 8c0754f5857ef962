"""What a member's private data give to a round, whatever the task; nothing here touches chain or network.

- `task`: the interface by which a task makes an update and scores those of others.
- `self_check`: a member tries its update at the validators' checks before it sends it.
- `sum_task`: the interface for rounds that add up the members' vectors; `spent` records which values were in
  such a sum.
- `answers` and `flags`: a member's vector in a study of statistics.
- `bounded_update`: its vector for a forecast or risk model under secure aggregation.
"""
