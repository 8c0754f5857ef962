"""Members that get past a lost site by pasting the commands in `status --json`, and nothing else."""

import re
import shlex

OF_STUDIES = ("study-held-up", "study-unstarted")
_SIGNING = (["study", "propose"], ["study", "approve"], ["study", "start"], ["study", "close"])


def next_commands(status, lost):
    """Return the first command of each study's concern, if it signs something, as words after `ledgerfed`.

    Members go on without nobody but the `lost`: another one may be late for a moment. They agree where a
    command asks, so it has `--yes`.
    """
    commands = []
    for concern in status["concerns"]:
        quoted = re.search("`ledgerfed ([^`]+)`", f"{concern['what']} {concern['remedy']}")
        if concern["kind"] not in OF_STUDIES or quoted is None:
            continue
        if concern["kind"] == "study-held-up" and {*concern["members"]} - {lost}:
            continue
        words = shlex.split(quoted[1])
        if words[:2] in _SIGNING or words[:2] == ["remove", lost]:
            commands.append([*words, "--yes"] if words[1] == "approve" else words)
    return commands
