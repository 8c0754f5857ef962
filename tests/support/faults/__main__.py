"""The command behind `make test-faults`. It ends with 0 if all invariants hold, and else with 1."""

# ruff: noqa: T201  # it reports to a terminal
import os

# Before NumPy is loaded: namespaces are made by a process with one thread.
os.environ["OPENBLAS_NUM_THREADS"] = "1"

import argparse
import logging
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from support.faults import machine
from support.faults.play import play
from support.faults.schedule import FAMILIES, KINDS, NEED_NAMESPACES, draw_faults, parse_fault
from support.harness.waiting import PATIENCE


def main() -> int:
    parser = argparse.ArgumentParser("python -m support.faults", description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument("faults", nargs="*", help=f"KIND:SITE, where site 0 is the host: {', '.join(KINDS)}")
    parser.add_argument(
        "--count", type=int, default=len(FAMILIES), help="how many faults to draw, unless they are named"
    )
    parser.add_argument("--patience", type=float, default=PATIENCE, help="seconds that a recovery may take")
    parser.add_argument("--keep", action="store_true", help="keep the logs of a run that passes, too")
    parser.add_argument(
        "--in-one-process",
        type=int,
        metavar="SEEDS",
        help="play so many seeds of a lying host, from this one on, without real nodes",
    )
    options = parser.parse_intermixed_args()
    if options.in_one_process is not None:
        if options.in_one_process < 1 or options.faults:
            parser.error("--in-one-process takes a number of seeds from 1 on, and no named faults")
        from support.faults.lying_seeds import play_seeds  # a run on real nodes needs no EVM here

        return 0 if play_seeds(options.seed, options.in_one_process) else 1
    try:
        faults = [*map(parse_fault, options.faults)] or draw_faults(options.seed, options.count)
        if any(fault.kind in NEED_NAMESPACES for fault in faults):
            machine.isolate()
    except (ValueError, OSError) as error:
        sys.exit(str(error))

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes end too
    logging.getLogger("ledgerfed.store.kept_history").setLevel(logging.ERROR)  # a line is still being written
    folder = Path(tempfile.mkdtemp(prefix=f"faults-{options.seed}-"))
    print(f"seed {options.seed} in {folder}: {' '.join(map(str, faults))}", flush=True)
    if not play(options.seed, faults, folder, options.patience):
        return 1
    if not options.keep:
        shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
