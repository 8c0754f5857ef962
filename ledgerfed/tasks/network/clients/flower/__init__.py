"""Runs an unchanged Flower app as a member's client.

`hosting`, `learner` and `state` run in the node. All other modules run in the worker, and need only Python
3.10, numpy and the member's Flower.
"""
