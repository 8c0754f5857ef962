"""Questions about ledgerfed that were studied once; README.md lists them."""
