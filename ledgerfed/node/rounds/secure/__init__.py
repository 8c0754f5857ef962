"""A node's roles in secure sums: dealer, holder and opener. Open federations never import them.

Internal: it may change in any release.
"""
