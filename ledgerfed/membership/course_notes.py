"""Says in words how a network's rounds go under `fraction`, `rounds` and `patience`."""

from __future__ import annotations

from ledgerfed.consensus.draw import has_draws, share_among
from ledgerfed.consensus.finish import Finish
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.quorum import PAIR


def draw_notes(config: FederationConfig, members: int) -> tuple[str, ...]:
    """Return what the `fraction` does among so many members that its owner may not expect."""
    if not has_draws(config):
        return ()
    asked = share_among(config, members)
    size = min(members, max(asked, config.min_updates))
    notes = []
    if asked < size:
        who = f"all {members}" if size == members else f"{size} of the {members}"
        notes.append(
            f"fraction gives {asked} of {members} members, and a round needs the updates of "
            f"{config.min_updates}; so it is raised, and {who} train in each round"
        )
    if size == PAIR < members:
        notes.append("fraction leaves two updates a round, and neither can be judged by the other")
    return tuple(notes)


def finish_notes(finish: Finish | None) -> tuple[str, ...]:
    """Return why a simulation has ended before its last round, if it has."""
    return () if finish is None else (f"the training is finished: {finish.words}",)


def finish_lines(
    finish: Finish, study: str | None = None, *, is_closed: bool = False, has_weights: bool = True
) -> tuple[str, ...]:
    """Return why a training is finished, and the usable commands for its weights and for more rounds."""
    which = "" if study is None else f" --study {study}"
    export = f"`ledgerfed models{which} --export FILE"
    if finish.patience is None:
        weights, more = f"{export}` writes the last weights", f"--rounds {2 * finish.certified}"
    else:
        weights = f"{export} --round {finish.best_round}` writes the best weights"
        more = f"--patience {2 * finish.patience}"
    commands = [weights] if has_weights else []
    if not is_closed:
        commands.append(f"`ledgerfed config propose{which} {more}` votes for more rounds")
    finished = f"The training is finished: {finish.words}."
    return (finished, f"{'; '.join(commands)}.") if commands else (finished,)


def course_in_words(config: FederationConfig) -> str:
    """Return how often a member sends an update, and until when."""
    training = config.training or Training()
    often = "an update in every round"
    if has_draws(config):
        often += " for which this member is drawn"
    ends = []
    if training.rounds:
        ends.append(f"{training.rounds} are certified")
    if training.patience:
        ends.append(f"most members' losses have not fallen for {training.patience} of them")
        often += ", with one bit that says whether its loss has stopped falling"
    return f"{often}; rounds follow each other until {', or '.join(ends) or 'the study is closed'}"
