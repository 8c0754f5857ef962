"""Runs the suite; command.py has its usage."""

import sys

from benchmarks.risk.conformance.command import main

sys.exit(main())
