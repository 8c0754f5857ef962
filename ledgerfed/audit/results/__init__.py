"""Results and measures that need no private data, for members and auditors alike."""
