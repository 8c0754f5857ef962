"""The figures and notes of a neural network.

Read in this order:

1. `members`: each member's agreed size, weight and reputation.
2. `checks`: how far the updates were checked. `limits` lists the attacks that pass those checks.
3. `harm`: whose updates keep raising the others' loss.
4. `credit`: which updates earned no reputation.

Main terms, by the module that defines them:
- `members`: size.
- `checks`: exemption.
- `harm`: harm, refitted and plain loss.
- `credit`: giant.
"""
