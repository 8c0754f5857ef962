"""The tasks, one package each. The core finds them by the entry point `ledgerfed.tasks`."""
