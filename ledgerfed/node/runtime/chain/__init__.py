"""How a node reaches its chain, and hosts, copies, moves or recovers the embedded one."""
