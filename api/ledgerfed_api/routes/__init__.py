"""The routes of the REST API and the dashboard, one file for each kind of resource.

An update can be followed through `rounds` (its verdict and scores), `updates` (the table of all), `nodes`
(its member's reputation), `models` (what it went into), `proofs` (that it was committed) and `trail` (the
contract's events). `parameters` has the types that they share.
"""
