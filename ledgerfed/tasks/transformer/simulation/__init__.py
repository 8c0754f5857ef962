"""The built-in Transformer's federations on one machine."""
