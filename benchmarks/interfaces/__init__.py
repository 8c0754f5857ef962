"""Times each task through the command, Python and REST, beside the tool that one would use instead."""
