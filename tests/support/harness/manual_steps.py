"""Shell commands for the steps that a tutorial asks for in words.

A reader edits a file, pastes an invitation and gives each node a terminal. A test has one shell, so it runs
sed, reads the invitations from a file and starts the nodes as jobs.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence

FOUNDING = (
    r"\[Found a consortium\]\(forecasts\.md#1-found-a-consortium\) named `(\w+)`, of (.+?)\. "
    r".*?Each partner joins with `--dir (\S+)`"
)


def setting(file: str, key: str, value: str) -> str:
    """Return commands that give a key of a TOML file a new value, and fail if the file lacks that key."""
    return f"grep -q '^{key} = ' {file}\nsed -i.bak {shlex.quote(f's|^{key} = .*|{key} = {value}|')} {file}\n"


def joining(partners: Sequence[str], directory: str) -> str:
    """Return commands that start each partner's line of the file `lines`; NAME stands for the partner."""
    return "".join(
        f"$(grep ' join {name}:' lines) --dir {directory.replace('NAME', name)} &\nnode_of_{name}=$!\n"
        for name in partners
    )


def founding(name: str, members: Sequence[str], directory: str) -> str:
    """Return the commands with which the first tutorial founds a consortium, for other members."""
    founder, *partners = members
    return (
        f"ledgerfed init --consortium --name {name} --members {len(members)}\n"
        + setting("federation.toml", "member", f'"{founder}"')
        + f"ledgerfed up &\nledgerfed invite {' '.join(partners)} > lines\n"
        + joining(partners, directory)
        + f"ledgerfed approve {' '.join(partners)} --yes\n"
    )


def with_manual_steps(text: str) -> str:
    """Return a tutorial's text, with a block of shell commands in place of each step in words."""
    text = re.sub(r"^ledgerfed up\b.*", r"\g<0> &", text, flags=re.MULTILINE)
    if invited := re.search(r"^ledgerfed invite (.*)", text, re.MULTILINE):
        partners = invited[1].split()
        text = text.replace(invited[0], f"{invited[0]} > lines")
        text = re.sub(rf"(?m)^ledgerfed join \S+ --dir {partners[0]}\n", joining(partners, "NAME"), text)
    steps = {
        FOUNDING: lambda name, members, directory: founding(name, re.findall(r"`(\w+)`", members), directory),
        r"In `(\S+\.toml)`, set [^`\n]*`(\w+) = ([^`]+)`": setting,
        r"Kill the node of `(\w+)`": lambda name: f"kill -9 $node_of_{name}\n",
        r"Stop the nodes with Ctrl-C": lambda: "kill $(jobs -pr); wait\n",
    }
    for words, commands in steps.items():
        text = re.sub(words, lambda step, write=commands: f"\n```sh\n{write(*step.groups())}```\n", text)
    return text
