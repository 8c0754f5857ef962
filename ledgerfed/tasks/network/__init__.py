"""The task `network`: members train clients of their own, and share weights or predictions.

Internal: it may change in any release.
"""
