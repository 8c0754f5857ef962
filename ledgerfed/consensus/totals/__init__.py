"""The scheme `sum`: bounded integer vectors whose total is certified, again and again over one roster."""
