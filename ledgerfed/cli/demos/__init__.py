"""The parts of `ledgerfed demo`.

`cli/demo.py` runs them. Read in this order:

1. `workspace` guards the directory.
2. `forecast`, `risk` and `statistics` each play a federation. `story` and `text` word it, and `checks` tests
   its record.
3. `member` and `showcase` leave what the dashboard shows, and `serving` starts the dashboard.
4. `consortium` runs real nodes instead.
"""
