"""Faults by seed on four real nodes, with invariants that are checked after each: `make test-faults SEED=1`.

| file | job |
|---|---|
| `schedule.py` | draws the faults of a seed, or reads named ones |
| `sites.py` | the nodes, their commands and their directories |
| `machine.py` | namespaces, small disks, dropped packets and shifted clocks |
| `studies.py` | the long network study, and one statistics study after the other |
| `faults.py` | what each fault does |
| `dishonest_host.py` | the patch with which a host's node lies |
| `remedies.py` | the operator, who does only what `status` names |
| `invariants.py` | what must hold, as checks on values |
| `trial.py` | waits until the consortium has recovered, and applies the invariants |
| `play.py` | plays a schedule, and reports |

A host that lies is also played in one process, by `lying_seeds.py`:

| file | job |
|---|---|
| `lies.py` | what the host does by seed |
| `lying_branches.py` | its true and forged branches |
| `lying_members.py` | the members, wired as a node wires its agent; it follows changes of `chain/access.py` |
| `lying_world.py` | shows each member a branch and answers |
| `lying_invariants.py` | what must hold |
"""
