"""What anybody can check of a private intersection sum (docs/protocol/linked.md); it needs no secret."""
