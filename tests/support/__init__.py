"""What tests share: chains, processes, generated data, and doubles of other members."""
