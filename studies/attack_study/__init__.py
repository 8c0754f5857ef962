"""What surrounds `ledgerfed evaluate --attacks`: the page of its results, and the scale of regret."""
