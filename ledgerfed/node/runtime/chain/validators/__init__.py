"""A chain with no host: members run its validators, and read it through each other's ports.

| file | job |
|---|---|
| `port.py` | offers a member's validator to the other members |
| `endpoints.py` | says which endpoints a member has: its own, and the others' ports |
| `heads.py` | judges the endpoints by the blocks that they show |
| `watch.py` | asks all of them, chooses the one to use, and notes how the validators stand |
| `cross_check.py` | believes another member's port only if further members agree |
"""
