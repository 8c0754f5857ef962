"""The documents of a federation that trains a neural network.

Read `basis` first, with `optimizer` and `sizes`: what the members agree on. Then `vector` is an update, and
`model_parts` divides a model's shards.
"""
