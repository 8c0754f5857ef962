"""What the service and a hospital each give and learn, for their consent (docs/protocol/linked.md)."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from ledgerfed.display.wording import abridged, compose, setting_key
from ledgerfed.membership.data_use import DataUse, Read, Role, Roles
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.tasks.linked.model.time_kinds import NO_TIMES, TIME_KINDS
from ledgerfed.tasks.linked.settings import LinkedSettings, LinkedTerms, terms_of

EXPERIMENTAL: Final = "this task is experimental, and its protocol has had no outside review"
_RESULT: Final = "a risk model on the service's signals, from the outcomes of the people whom both have"
_UNCHECKED: Final = "nobody can check the linkage, the noise, the outcomes or the fit"
_REUSED_SCORES: Final = "Scores that it uses in another study are outside epsilon"
_NODE_KEY: Final = (
    "Its node's key, also from a backup that is older than the study, can test any id against the audit "
    "bundle for good"
)
_RESTORED: Final = "By approving again after a restore, it states that the lost node never ran the study"


def data_use(plan: MessagePlan) -> DataUse:
    """Return what each role gives and learns under a plan; InvalidValueError: its note is malformed."""
    terms = terms_of(plan)
    hospital = _hospital(plan, terms)
    spoiling = "one hospital with false outcomes can spoil the model"
    if terms.has_scores:
        spoiling += ", and the service can send false scores"
    return DataUse(
        reads=hospital.reads,
        results=(abridged(_RESULT, "a risk model"),),
        how_often=(
            "once: the service sends one table, and each hospital one reply",
            f"a rerun is a new study, and spends epsilon {plan.epsilon} again at each hospital",
        ),
        warnings=(
            abridged(EXPERIMENTAL, "experimental, with no outside review"),
            abridged(_UNCHECKED, "nobody can check it"),
        ),
        roles=Roles(
            proposer=_service(terms),
            invited=hospital,
            public=(
                "the encrypted messages, the members' sizes and refusals, the number of users, the model's "
                "hash, and one number on how much a patient's own event moves its score; without a member's "
                "keys no id, signal, outcome or score"
            ),
            limits=(
                spoiling,
                "risks hold only for people who are like the linked patients",
            ),
        ),
    )


def settings_in_words(settings: LinkedSettings) -> dict[str, str]:
    """Return the settings by subject."""
    return {
        "epsilon": f"{settings.epsilon}, for each patient of a hospital",
        "delta": str(settings.delta),
        "kind of id": _kind_of_id(settings.terms()),
        "an outcome of 1": _event(settings.terms()),
        "time of a case": TIME_KINDS[settings.times],
        "the service's signals": _signals(settings.terms()),
        "scores for hospitals": "no" if settings.no_scores else "yes, of their linked patients",
    }


def _hospital(plan: MessagePlan, terms: LinkedTerms) -> Role:
    budget = f"epsilon {plan.epsilon} and delta {plan.delta}"
    scores, of_others = "no scores", "and none of these figures"
    consent = f"{_NODE_KEY}. {_RESTORED}"
    if terms.has_scores:
        consent = f"{_REUSED_SCORES}. {consent}"
        scores = "the service's score of each of those"
        of_others = "and can estimate the pooled noisy figures from their scores"
    role = Role(
        name="a hospital",
        reads=(
            Read(
                abridged("a table with a row for each patient", "patients"),
                (*_keys(terms), f"the outcome (1 for {_event(terms)}, else 0)"),
            ),
        ),
        gives="blinded ids, padded to its declared size, and one encrypted reply with its own noise",
        learns=f"to know which of the ids that it asks for are the service's users, and {scores}",
        shows=(
            "the service learns two noisy totals of its users' rows and two noisy counts from each hospital, "
            f"for the linked patients with and without the event. Other hospitals see its size, {of_others}"
        ),
        at_worst=(
            "the service can aim its rows at a patient, and guess the outcome better than by chance; "
            f"differential privacy with {budget} bounds how much better. Each hospital adds its own noise, "
            f"so that bound needs nobody else. A rerun spends epsilon again. {consent}"
        ),
        details=(
            "a person who is at two hospitals, or at one under two ids, spends the budget more than once",
            "the bound does not cover its declared size, or an observer who can time its node closely",
            "a node that is restored from a backup without its reply sends none. A copy of its directory, or "
            "a snapshot of its machine, could be led to reply a second time",
            "the bound ends where a hospital tells the service whom it has linked, or asks it for a "
            "patient's prediction",
        ),
    )
    reuse = ", unless scores are reused" if terms.has_scores else ""
    return _with_short_forms(
        role,
        gives="disguised ids, and one encrypted, noisy reply",
        learns="to know the service's users among its patients"
        + (", with scores" if terms.has_scores else ""),
        shows="the service: noisy totals. Other hospitals: its size"
        + (", and pooled estimates" if terms.has_scores else ""),
        at_worst="the service can guess a patient's outcome better than chance, within epsilon "
        f"{plan.epsilon} per run{reuse}. This node's key can test ids for good. "
        "Approving again after a restore states that the study never ran here",
    )


def _with_short_forms(role: Role, **short: str) -> Role:
    texts: dict[str, Any] = {name: abridged(getattr(role, name), text) for name, text in short.items()}
    return replace(role, **texts)


def _service(terms: LinkedTerms) -> Role:
    shows = "each hospital learns which of the ids that it asks for are users: any ids, up to its size"
    if terms.has_scores:
        shows += ". It gets their scores, without noise"
        at_worst = (
            "a hospital can test who is a user, and by a false reply steer what the scores show of users' "
            "signals, also of those who are not its patients. If it knows some users' signals, it can "
            "roughly reconstruct another's"
        )
    else:
        shows = compose("{}. It gets no scores{}", shows, setting_key("no_scores"))
        at_worst = (
            "a hospital can test who is a user, also among people who are not its patients, and by a false "
            "reply learn a little of a user's signals from the fit's public summary"
        )
    role = Role(
        name="the service",
        reads=(
            Read("a table of users", _keys(terms)),
            Read(abridged(f"their signals ({_signals(terms)})", "their signals")),
        ),
        gives=(
            "an encrypted row for each user under a blinded id, answers to the hospitals' blinded ids, and "
            + ("each user's sealed score" if terms.has_scores else "the hash of its model")
        ),
        learns="two noisy totals and two noisy counts from each hospital, and the model that it fits to them",
        shows=shows,
        at_worst=compose("{}. Epsilon does not protect the service or its users", at_worst),
        details=(
            "it is not told which of its users are a hospital's patients, nor any single outcome",
            "whoever gets its keys can open the table. Its node erases them at the end, but backups from "
            "before then keep them, and so does a study that ends early until it is erased",
            "each hospital chooses its size after the proposal, up to 131,072 ids",
        ),
    )
    signals = "roughly reconstruct" if terms.has_scores else "learn a little of"
    return _with_short_forms(
        role,
        gives="encrypted rows under disguised ids" + (", and sealed scores" if terms.has_scores else ""),
        learns="noisy totals and the model",
        shows="hospitals learn who is a user" + (", and their exact scores" if terms.has_scores else ""),
        at_worst=f"a hospital can test anybody's id, and {signals} users' signals, also of those who are not "
        "its patients. Epsilon does not protect the service or its users",
    )


def _keys(terms: LinkedTerms) -> tuple[str, ...]:
    """Return the columns by which a case is matched."""
    ids = f"the id ({_kind_of_id(terms)})"
    if terms.times == NO_TIMES:
        return (ids,)
    return ids, f"the case's time (the same on both sides; {TIME_KINDS[terms.times]})"


def _kind_of_id(terms: LinkedTerms) -> str:
    return f"{terms.id_kind!r}, in the service's words" if terms.id_kind else "of a kind to agree on"


def _event(terms: LinkedTerms) -> str:
    return repr(terms.outcome_event) if terms.outcome_event else "an event to agree on"


def _signals(terms: LinkedTerms) -> str:
    return ", ".join(map(repr, terms.signals)) or "the other columns of its table of users"
