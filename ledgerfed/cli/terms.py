"""`ledgerfed terms`: what a member has agreed to disclose, and the changes that wait for its operator."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.node.runtime.storage.directory import require_founded

if TYPE_CHECKING:
    from ledgerfed.membership.consent import Offer

terms_app = typer.Typer(invoke_without_command=True)


@terms_app.callback()
def terms(
    context: typer.Context,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Show or accept the terms of what this member discloses.

    Under a change that discloses more, your node sends nothing until you accept it.

    The terms are those rules of `ledgerfed config` that limit disclosure. Your site's own limits on studies
    are in `ledgerfed policy`.

    Example: ledgerfed terms
    """
    if context.invoked_subcommand is not None:
        if (directory, as_json) != (options.DEFAULT_NODE, False):
            raise ConfigurationError(f"write the options after `{context.invoked_subcommand}`")
        return
    from ledgerfed.membership.consent import TermsFile
    from ledgerfed.membership.terms import MemberTerms
    from ledgerfed.node.runtime.studies.proposals.roles import is_proposer
    from ledgerfed.node.runtime.studies.review.disclosing import privacy_lines
    from ledgerfed.protocol.small_federation import caveats

    config = require_founded(directory).config
    consent = TermsFile(directory).read()
    accepted = consent.terms or MemberTerms.of(config)
    has_proposed = config.message_plan is not None and is_proposer(directory)
    lines = [
        *privacy_lines(config, is_proposer=has_proposed),
        *caveats(config),
        *(f"accepted: {term}" for term in accepted.in_words()),
        *(f"{offer.what} {offer.remedy}" for offer in consent.offers),
    ]
    if not consent.offers:
        has_compared = consent.terms is not None
        lines.append("no change waits" if has_compared else "your node compares the epochs once it runs")
    document = {"accepted": accepted.document(), "changes": [*map(_document, consent.offers)]}
    emit(document, as_json=as_json, lines=lines)


@terms_app.command("accept")
def terms_accept(
    change: Annotated[
        str | None, typer.Argument(metavar="[ID]", help="The change, as `ledgerfed terms` names it.")
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Accept a change that discloses more.

    Your node then sends under it, without a restart. Without an ID it shows the change, and asks.

    Example: ledgerfed terms accept 5c1d0e9a7b3f2468
    """
    from ledgerfed.membership.consent import TermsFile

    require_founded(directory)
    file = TermsFile(directory)
    offer = file.accept(change or _agreed(file.read().offers).id)
    said = f"accepted for epoch {offer.epoch}: {'; '.join(offer.changes)}"
    emit({"accepted": _document(offer)}, as_json=as_json, lines=[said])


def _agreed(offers: tuple[Offer, ...]) -> Offer:
    """Return the first offer, once the operator has read it and agreed."""
    if not offers:
        raise NotFoundError("no change waits for acceptance; a running node finds one once it is announced")
    offer = offers[0]
    if not sys.stdin.isatty():
        raise ConfigurationError(f"{offer.what} {offer.remedy}")
    sys.stderr.write(f"{offer.what} Accept it? [y/N] ")
    if sys.stdin.readline().strip().lower() not in ("y", "yes"):
        raise ConfigurationError("nothing was accepted; your node keeps to the terms that it has")
    return offer


def _document(offer: Offer) -> dict[str, Any]:
    return {"id": offer.id, "epoch": offer.epoch, "in_force": offer.in_force, "changes": [*offer.changes]}
