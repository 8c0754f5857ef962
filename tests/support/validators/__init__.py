"""Faults by seed on four validators and five members: `make test-faults SEED=1 ARGS=--validators`.

It builds on `support.faults`, whose invariants, operator and faults apply here too.

| file | job |
|---|---|
| `schedule.py` | draws the faults of a seed, or reads named ones |
| `network.py` | a namespace for each machine, and the switch between them |
| `guide.py` | reads the commands of docs/operate/chains.md |
| `machines.py` | nodes and validators, and the founding by those commands |
| `clique.py`, `*.mjs` | the validator that stands in for Besu |
| `besu.py`, `in_image.sh` | Besu itself, from its image |
| `studies.py` | the forecast study, and its new rows |
| `pace.py` | the lengths of rounds |
| `trial.py` | checks that rounds go on unaided and in time, and what `status` says |
| `successor.py` | follows `status` past a site that is lost for good |
| `faults.py` | what the further faults do |
| `play.py` | plays a schedule |
"""
