"""`ledgerfed demo` and `ledgerfed evaluate`: federations on the data that ship with the package."""
