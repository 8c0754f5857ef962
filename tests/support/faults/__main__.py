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
from support.faults.schedule import FAMILIES, KINDS, NEED_NAMESPACES, Fault, draw_faults, parse_fault
from support.harness.waiting import PATIENCE
from support.validators import schedule as on_validators
from support.validators.besu import require_image
from support.validators.play import play_on_validators


def main() -> int:
    parser = argparse.ArgumentParser("python -m support.faults", description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument("faults", nargs="*", help=f"KIND:SITE, where site 0 is the host: {', '.join(KINDS)}")
    parser.add_argument(
        "--count",
        type=int,
        help="how many faults to draw, unless they are named; on validators, besides those of every seed",
    )
    parser.add_argument(
        "--validators",
        action="store_true",
        help=f"play on four validators, sites 0 to 3, and a fifth member: {', '.join(on_validators.KINDS)}",
    )
    parser.add_argument(
        "--besu",
        type=Path,
        metavar="FOLDER",
        help="on validators: run Besu, from the file system of its image as `docker export` gives it",
    )
    parser.add_argument(
        "--untimed",
        action="store_true",
        help="on validators: a short run with few studies, in which a slow round is no failure",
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
    if (options.besu or options.untimed) and not options.validators:
        parser.error("--besu and --untimed need --validators")
    try:
        faults = _schedule(options)
        if options.besu:
            require_image(options.besu)
        if options.validators or any(fault.kind in NEED_NAMESPACES for fault in faults):
            machine.isolate()
    except (ValueError, OSError) as error:
        sys.exit(str(error))

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes end too
    logging.getLogger("ledgerfed.store.kept_history").setLevel(logging.ERROR)  # a line is still being written
    folder = Path(tempfile.mkdtemp(prefix=f"faults-{options.seed}-"))
    print(f"seed {options.seed} in {folder}: {' '.join(map(str, faults))}", flush=True)
    run = options.seed, faults, folder, options.patience
    if options.validators:
        besu = options.besu and options.besu.absolute()
        has_passed = play_on_validators(*run, besu=besu, is_timed=not options.untimed)
    else:
        has_passed = play(*run)
    if not has_passed:
        return 1
    if not options.keep:
        shutil.rmtree(folder)
    return 0


def _schedule(options: argparse.Namespace) -> list[Fault]:
    if options.validators:
        count = on_validators.FURTHER_FAULTS if options.count is None else options.count
        return on_validators.parse_faults(options.faults) or on_validators.draw_faults(options.seed, count)
    count = len(FAMILIES) if options.count is None else options.count
    return [*map(parse_fault, options.faults)] or draw_faults(options.seed, count)


if __name__ == "__main__":
    sys.exit(main())
