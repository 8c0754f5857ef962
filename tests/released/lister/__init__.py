"""Lists the interface of the ledgerfed that this Python has, and compares it with a release's.

It runs unchanged under every release: it imports only what all of them have.
"""
