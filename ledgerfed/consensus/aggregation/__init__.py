"""Aggregates the updates of a round into one model by robust rules, exactly, in integers.

Every validator must get the same bits, so nothing here depends on how a machine rounds floats. A forecast's
round uses:
- `information.py`, which sums the updates' sufficient statistics and measures distances, and `space.py`, the
  table through which a decision calls it;
- `whitened.py`, the robust centre from which gate V7 measures outliers;
- `solving.py`, which solves the summed system, with the long integers of `wide.py`;
- `rules/`, for an aggregation rule other than the default.

Under secure aggregation, `bounded_step.py` makes a Newton step of a sum, with the matrices of `cholesky.py`.

A neural network's round begins in `vectors.py`, which weighs and adds up updates by `rules/` and `stack.py`.
`sharded.py` reads models and updates in the formats of `shards.py` and `differences.py`. `signs.py` and
`samples.py` compare their directions, and `optimized.py` applies a server optimiser.
"""
