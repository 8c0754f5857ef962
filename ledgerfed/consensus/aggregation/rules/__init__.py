"""Byzantine-robust rules that weigh whole updates from their Gram matrix, in exact integers; one a file."""
