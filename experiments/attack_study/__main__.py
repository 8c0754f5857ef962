"""`python -m experiments.attack_study` is the released spelling of `ledgerfed evaluate --attacks`."""

import sys

if __name__ == "__main__":
    from ledgerfed.cli.app import run  # worker processes load this module, and need no command line

    raise SystemExit(run(["evaluate", "--attacks", *sys.argv[1:]]))
