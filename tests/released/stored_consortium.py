"""The consortium that releases store, and the questions whose answers are kept beside it.

It has three studies with secure aggregation: `table1` has finished, `cox` was stopped between two of its
sums, and `risk` waits for the answers of east and west.
"""

from __future__ import annotations

from support.harness.waiting import until

FINISHED, RUNNING, WAITING = "table1", "cox", "risk"
STARTED = (FINISHED, RUNNING)


def questions(home):
    """Return the command lines, by a short name, with which a member asks about its studies."""
    asked = {"list": ("study", "list"), "policy": ("policy",)}
    for study in (*STARTED, WAITING):
        asked[f"show {study}"] = ("study", "show", study)
    for study in STARTED:
        asked[f"results {study}"] = ("results", "--study", study)
        asked[f"terms {study}"] = ("terms", "--study", study)
    return {key: (*words, "--dir", home) for key, words in asked.items()}


def hear(clinics, name, event, study, seconds=400.0, **having):
    """Wait until a member's node has said this of a study."""
    wanted = {"event": event, "study": study, **having}.items()
    node = clinics.nodes[name]
    return until(
        lambda: next((line for line in node.said if wanted <= line.items()), None),
        lambda: f"{name} to say {dict(wanted)}; {node.last_words()}",
        needs=[node.process],
        seconds=seconds,
        pause=0.05,
    )
