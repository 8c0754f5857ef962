"""From a member's files to its cases, in shared units."""
