"""The task `consortium`: a federation that only keeps its members, so that they can propose studies."""
