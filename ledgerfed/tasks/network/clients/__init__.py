"""A member's side of the network task: its own client, the built-in Transformer, distillation and gossip."""
