"""Parses a model formula. It comes from another organisation, so it is data: nothing in it is ever evaluated.

    formula = factor "~" ("1" | ["1" "+"] product {"+" product})
    product = term {"*" term}
    term    = (factor | spline) {":" (factor | spline)}
    spline  = "rcs(" name "," ("[" knots "]" | "c(" knots ")") ")"
    factor  = name | ["as."] "factor(" name ")" | "C(" name ["," "Treatment(" ["reference="] level ")"] ")"
            | ["np."] ("log" | "log1p" | "sqrt") "(" name ")" | "I(" name ("**" | "^") ("2" | "3") ")"
    name    = identifier, which may have dots | "Q(" quoted text ")"
    level   = quoted text | number | "True" | "False"

Rules:
- `a*b` is `a + b + a:b`, and a term counts once, whatever the order of its factors;
- an interaction needs all its lower terms, so that treatment coding is right for every category;
- a factor is spelled as statsmodels spells it, such as `I(age ** 2)`;
- a spline with k knots stands for its column and k - 2 pieces, `rcs(age)[1]` and so on.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from decimal import Decimal
from keyword import iskeyword
from typing import Final, NamedTuple, NoReturn

from ledgerfed.display.text import visible, without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MAX_TERMS

LONGEST: Final = 1_000
CATEGORY: Final = "C"
SPLINE: Final = "rcs"
FEWEST_KNOTS, MOST_KNOTS = 3, 7
_FUNCTIONS: Final = ("log", "log1p", "sqrt")
_POWERS: Final = {"2": "square", "3": "cube"}
_TOKEN: Final = re.compile(
    r"""(?P<text>"[^"\\]*"|'[^'\\]*')"""
    r"|(?P<number>-?[0-9]+(?:\.[0-9]+)?(?!\w))"
    r"|(?P<word>(?:[\w.]|[^\s\x00-\x7f])+)"
    r"|(?P<sign>\*\*|\S)"
)
_SHOWN: Final = 80
_GRAMMAR: Final = (
    "a formula has names, +, :, *, C(x), np.log(x), np.log1p(x), np.sqrt(x), I(x**2), I(x**3) and "
    'rcs(x, [KNOTS]), as in "dead ~ age + C(arm)"'
)
_QUOTE: Final = 'write a name with spaces or signs as Q("the name")'
_DERIVE: Final = 'derive anything else under [columns], as in late = "days > 30"'
_INTERCEPT: Final = "leave it out: a GLM always has an intercept, and a Cox model none"
_REFERENCE: Final = 'choose the reference as in C(arm, Treatment("b")), or put it first among the levels'
_KNOTS: Final = (
    f"rcs takes a column and {FEWEST_KNOTS} to {MOST_KNOTS} ascending knots, as in "
    "rcs(age, [35, 49, 61, 77]); usual ones are the 5th, 35th, 65th and 95th percentiles that you expect"
)
_REMEDIES: Final = {
    **dict.fromkeys(("0", "1", "-1"), _INTERCEPT),
    "-": f"list the terms that you want, as none can be taken away, nor the intercept; {_QUOTE}",
    "offset": 'give it beside the formula, as in offset = "np.log(years)"',
    "strata": 'give them beside the formula, as in strata = "sex"',
    "(": "multiply it out, as in a*c + b*c",
    **dict.fromkeys(("**", "^"), "write a power as I(x**2), and an interaction as a*b"),
}


@dataclass(frozen=True, slots=True)
class Factor:
    """A `column` under a `transform`: "" for none, `CATEGORY`, "log", "log1p", "sqrt", "square" or "cube".

    `reference` is the level that the formula chooses. Factors that differ only in their `name` are equal.
    Under `SPLINE` it is a `piece`, from 1, of the spline with these `knots`.
    """

    name: str = field(compare=False)
    column: str
    transform: str = ""
    reference: str | None = None
    knots: tuple[str, ...] = ()
    piece: int = 0


Interaction = tuple[Factor, ...]
"""The factors of a term; a main effect has one."""


@dataclass(frozen=True, slots=True)
class Formula:
    """An outcome, and the terms in the order in which they are written, without the intercept."""

    outcome: Factor
    terms: tuple[Interaction, ...]

    @property
    def factors(self) -> tuple[Factor, ...]:
        """The different factors of the terms."""
        return tuple(dict.fromkeys(factor for term in self.terms for factor in term))

    @property
    def columns(self) -> tuple[str, ...]:
        """The different columns that it uses, first that of the outcome."""
        return tuple(dict.fromkeys(factor.column for factor in (self.outcome, *self.factors)))


def parse(text: str) -> Formula:
    """Return a formula's outcome and terms; InvalidValueError: it is outside the grammar or the rules."""
    if not isinstance(text, str):
        raise InvalidValueError(f'a formula is text such as "dead ~ age + C(arm)", got {type(text).__name__}')
    if len(text) > LONGEST:
        _refuse(text, f"has {len(text):,} characters, and the limit is {LONGEST:,}", "use fewer terms")
    formula = _Parser(text).formula()
    _require_lower_terms(text, formula.terms)
    if any(factor.column == formula.outcome.column for factor in formula.factors):
        _refuse(text, f"has {formula.outcome.column!r} on both sides", "remove it after the ~")
    return formula


def parse_factor(text: str) -> Factor:
    """Return one factor, such as an offset; InvalidValueError: it is outside the grammar."""
    return _Parser(text[: LONGEST + 1]).lone_factor()


def without_category(text: str, column: str) -> str | None:
    """Return a formula without the term C(column); None unless that is its only use, beside other terms."""
    formula = parse(text)
    others = [term for term in formula.terms if all(factor.column != column for factor in term)]
    own = [[factor.transform for factor in term] for term in formula.terms if term not in others]
    if own != [[CATEGORY]] or not others or any(factor.knots for factor in formula.factors):
        return None
    return f"{formula.outcome.name} ~ {' + '.join(':'.join(one.name for one in term) for term in others)}"


def spelled_column(name: str) -> str:
    """Return a column's name as a formula or an expression has it."""
    quote = "'" if '"' in name else '"'
    return name if name.isidentifier() and not iskeyword(name) else f"Q({quote}{name}{quote})"


class _Token(NamedTuple):
    kind: str
    text: str
    start: int


class _Parser:
    """Reads the tokens from left to right, with one method for each rule of the grammar."""

    def __init__(self, text: str) -> None:
        self._text, self._at = text, 0
        found = (_Token(str(token.lastgroup), token[0], token.start()) for token in _TOKEN.finditer(text))
        self._tokens = [*found, *[_Token("end", "", len(text))] * 2]

    def formula(self) -> Formula:
        outcome = self._factor()
        self._expect("~", f'begin with one outcome and ~, as in "dead ~ age"; {_QUOTE}')
        terms = [] if self._skip("1") else self._product()
        while self._skip("+"):
            terms = self._distinct([*terms, *self._product()])
        if self._next.kind != "end":
            self._unexpected(f"join terms with +, : or *; {_QUOTE}", _REMEDIES)
        return Formula(outcome, tuple(terms))

    def lone_factor(self) -> Factor:
        factor = self._factor()
        if self._next.kind != "end":
            self._unexpected(f"name one column, or np.log of one; {_DERIVE}")
        return factor

    def _product(self) -> list[Interaction]:
        terms = self._term()
        while self._skip("*"):
            others = self._term()
            terms = self._distinct([*terms, *others, *_crossed(terms, others)])
        return terms

    def _term(self) -> list[Interaction]:
        terms = self._factors()
        while self._skip(":"):
            terms = self._distinct(_crossed(terms, self._factors()))
        return terms

    def _factors(self) -> list[Interaction]:
        if not self._opens(SPLINE):
            return [(self._factor(),)]
        name, column = self._name()
        self._expect(",", _KNOTS)
        end, knots = ")" if self._opens("c") else "]", list[str]()
        if end == "]":
            self._expect("[", _KNOTS)
        while not knots or self._skip(","):
            is_next = self._next.kind == "number" and (
                not knots or Decimal(knots[-1]) < Decimal(self._next.text)
            )
            if not is_next or len(knots) == MOST_KNOTS:
                self._unexpected(_KNOTS)
            knots.append(self._take())
        if len(knots) < FEWEST_KNOTS:
            self._unexpected(_KNOTS)
        self._expect(end, _KNOTS)
        self._expect(")", _KNOTS)
        pieces = (
            Factor(f"{SPLINE}({name})[{piece}]", column, SPLINE, knots=tuple(knots), piece=piece)
            for piece in range(1, len(knots) - 1)
        )
        return [(Factor(name, column),), *zip(pieces, strict=True)]

    def _factor(self) -> Factor:
        if self._opens(CATEGORY):
            return self._category()
        if self._opens("factor") or self._opens("as.factor"):
            name, column = self._name()
            self._expect(")", f"factor takes one column; {_REFERENCE}")
            return Factor(f"factor({name})", column, CATEGORY)
        if self._opens("I"):
            return self._power()
        function = self._next.text
        transform = function.removeprefix("np.")
        if transform in _FUNCTIONS and self._opens(function):
            name, column = self._name()
            self._expect(")", f"{function} takes one column; {_DERIVE}")
            return Factor(f"{function}({name})", column, transform)
        return Factor(*self._name())

    def _category(self) -> Factor:
        name, column = self._name()
        if not self._skip(","):
            self._expect(")", f"C takes one column, as in C(arm); {_QUOTE}")
            return Factor(f"C({name})", column, CATEGORY)
        if not self._opens("Treatment"):
            self._unexpected(_REFERENCE)
        keyword = "reference=" if self._skip("reference") else ""
        if keyword:
            self._expect("=", _REFERENCE)
        spelled = self._next.text
        is_bare = self._next.kind == "number" or spelled in ("True", "False")
        level = self._take() if is_bare else self._quoted(_REFERENCE)
        self._expect(")", _REFERENCE)
        self._expect(")", _REFERENCE)
        return Factor(f"C({name}, Treatment({keyword}{spelled}))", column, CATEGORY, level)

    def _power(self) -> Factor:
        remedy = f"I takes only x**2 and x**3; {_DERIVE}"
        name, column = self._name()
        if not self._skip("^"):
            self._expect("**", remedy)
        if self._next.text not in _POWERS:
            self._unexpected(remedy)
        power = self._take()
        self._expect(")", remedy)
        return Factor(f"I({name} ** {power})", column, _POWERS[power])

    def _name(self) -> tuple[str, str]:
        """Return a name as it is written, and the column that it means."""
        if self._opens("Q"):
            spelled, column = self._next.text, self._quoted(_QUOTE)
            self._expect(")", _QUOTE)
            return f"Q({spelled})", column
        if self._next.kind != "word" or self._tokens[self._at + 1].text == "(":
            self._unexpected(_QUOTE if self._next.kind == "text" else _GRAMMAR, _REMEDIES)
        if not _is_name(self._next.text):
            self._unexpected(_QUOTE)
        name = self._take()
        return name, name

    def _quoted(self, remedy: str) -> str:
        token = self._next
        if token.kind != "text" or not token.text[1:-1] or visible(token.text) != token.text:
            self._unexpected(remedy)
        return self._take()[1:-1]

    def _distinct(self, terms: Iterable[Interaction]) -> list[Interaction]:
        """Return each term once. The limit applies at every step, as each * doubles their number."""
        found: dict[frozenset[Factor], Interaction] = {}
        for term in terms:
            found.setdefault(frozenset(term), term)
        if len(found) > MAX_TERMS:
            _refuse(self._text, f"has more than {MAX_TERMS} terms", "use fewer columns or interactions")
        return list(found.values())

    @property
    def _next(self) -> _Token:
        return self._tokens[self._at]

    def _take(self) -> str:
        self._at += 1
        return self._tokens[self._at - 1].text

    def _skip(self, text: str) -> bool:
        return self._next.text == text and bool(self._take())

    def _opens(self, function: str) -> bool:
        """Skip a function's name and its bracket, if they come next; a column may have the same name."""
        return self._tokens[self._at + 1].text == "(" and self._skip(function) and self._skip("(")

    def _expect(self, text: str, remedy: str) -> None:
        if not self._skip(text):
            self._unexpected(remedy)

    def _unexpected(self, remedy: str, by_token: dict[str, str] | None = None) -> NoReturn:
        kind, text, start = self._next
        found = f"cannot have {without_middle(text, _SHOWN)!r} at character {start + 1}"
        _refuse(self._text, "ends too early" if kind == "end" else found, (by_token or {}).get(text, remedy))


def _is_name(text: str) -> bool:
    """Return whether a word is an identifier, with dots after its first letter as R allows them."""
    return text[0] != "." and text.replace(".", "_").isidentifier()


def _crossed(terms: list[Interaction], others: list[Interaction]) -> Iterable[Interaction]:
    return (tuple(dict.fromkeys(term + other)) for other in others for term in terms)


def _require_lower_terms(text: str, terms: tuple[Interaction, ...]) -> None:
    present = {frozenset(), *map(frozenset, terms)}
    for term in terms:
        for at in reversed(range(len(term))):
            lower = term[:at] + term[at + 1 :]
            if frozenset(lower) not in present:
                problem = f"has {_spelled(term, ':')} without {_spelled(lower, ':')}"
                _refuse(text, problem, f"write {_spelled(term, '*')}, which has all lower terms")


def _spelled(term: Interaction, sign: str) -> str:
    return without_middle(sign.join(factor.name for factor in term), _SHOWN)


def _refuse(text: str, problem: str, remedy: str) -> NoReturn:
    raise InvalidValueError(f"the formula {without_middle(text, _SHOWN)!r} {problem}; {remedy}")
