"""What surrounds `ledgerfed evaluate --attacks`: the page of its results, and its released spelling."""
