"""The robust rules on vectors, such as changes to the weights of one network, in exact integers.

The rules that weigh whole updates are in `ledgerfed.aggregation.rules`. Here are those that work on each
coordinate, and the Gram matrix of long vectors; only studies and benchmarks use them.
"""
