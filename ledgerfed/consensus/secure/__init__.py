"""Secure sums: the roster, the proofs, and the outcome of an opened sum, for any scheme that has them."""
