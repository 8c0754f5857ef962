"""The scheme `vector`: updates are differences of one long vector, in shards."""
