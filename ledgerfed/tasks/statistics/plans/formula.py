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
"""The most characters of a formula."""
CATEGORY: Final = "C"
SPLINE: Final = "rcs"
FEWEST_KNOTS: Final = 3
MOST_KNOTS: Final = 7
_FUNCTIONS: Final = ("log", "log1p", "sqrt")
_POWERS: Final = {"2": "square", "3": "cube"}
_TOKEN: Final = re.compile(
    r"""(?P<text>"[^"\\]*"|'[^'\\]*')"""
    r"|(?P<number>-?[0-9]+(?:\.[0-9]+)?(?!\w))"
    r"|(?P<word>(?:[\w.]|[^\s\x00-\x7f])+)"
    r"|(?P<sign>\*\*|\S)"
)
_SHOWN_CHARACTERS: Final = 80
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
_RANDOM_TERM: Final = (
    "leave the random term out. For the rows of a patient, name the ids with cluster_col; for sites, write "
    'site_effects = "random"'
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
    """A column of the table under a transform.

    Attributes:
        name: how results spell it. Factors that differ only in their name are equal.
        column: the column's name in the codebook.
        transform: "" for none, `CATEGORY`, `SPLINE`, "log", "log1p", "sqrt", "square" or "cube".
        reference: of a category, the level that the formula chooses as the reference, if it does.
        knots: of a spline, its knots as they are written.
        piece: of a spline, which of its pieces this is, from 1.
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
    formula = _Parser(text).read_formula()
    _require_lower_terms(text, formula.terms)
    if any(factor.column == formula.outcome.column for factor in formula.factors):
        _refuse(text, f"has {formula.outcome.column!r} on both sides", "remove it after the ~")
    return formula


def parse_factor(text: str) -> Factor:
    """Return one factor, such as an offset; InvalidValueError: it is outside the grammar."""
    return _Parser(text[: LONGEST + 1]).read_lone_factor()


def has_term_of(text: str, column: str) -> bool:
    """Return whether a formula has a term of this column alone."""
    return any([factor.column for factor in term] == [column] for term in parse(text).terms)


def without_category(text: str, column: str) -> str | None:
    """Return a formula without the term C(column); None unless that is its only use, beside other terms."""
    formula = parse(text)
    other_terms = [term for term in formula.terms if all(factor.column != column for factor in term)]
    terms_of_column = [term for term in formula.terms if term not in other_terms]
    transforms = [[factor.transform for factor in term] for term in terms_of_column]
    if transforms != [[CATEGORY]] or not other_terms:
        return None
    # The names of a spline's pieces are outside the grammar, so the result could not be parsed.
    if any(factor.knots for factor in formula.factors):
        return None
    spelled_terms = [":".join(factor.name for factor in term) for term in other_terms]
    return f"{formula.outcome.name} ~ {' + '.join(spelled_terms)}"


def with_category(text: str, column: str) -> str:
    """Return a formula that has C(column) wherever it had the bare column."""
    parse(text)
    parser = _Parser(text)
    parser.read_formula()
    for name, start, end in reversed(parser.bare_names):
        if name == column:
            text = f"{text[:start]}{CATEGORY}({text[start:end]}){text[end:]}"
    return text


def spelled_column(name: str) -> str:
    """Return a column's name as a formula or an expression has it."""
    if name.isidentifier() and not iskeyword(name):
        return name
    quote = "'" if '"' in name else '"'
    return f"Q({quote}{name}{quote})"


class _Token(NamedTuple):
    kind: str
    text: str
    start: int


class _Parser:
    """Reads the tokens from left to right, with one method for each rule of the grammar."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._position = 0
        self.bare_names: list[tuple[str, int, int]] = []
        """Each column that has stood without a transform so far, with its start and end in the text."""
        tokens = [_Token(str(match.lastgroup), match[0], match.start()) for match in _TOKEN.finditer(text)]
        end = _Token("end", "", len(text))
        self._tokens = [*tokens, end, end]  # twice, since the parser looks one token beyond the next

    def read_formula(self) -> Formula:
        outcome = self._read_factor()
        self._expect("~", f'begin with one outcome and ~, as in "dead ~ age"; {_QUOTE}')
        terms = [] if self._skip("1") else self._read_product()
        while self._skip("+"):
            terms = self._drop_repeats([*terms, *self._read_product()])
        if self._next.kind != "end":
            self._refuse_token(f"join terms with +, : or *; {_QUOTE}", _REMEDIES)
        return Formula(outcome, tuple(terms))

    def read_lone_factor(self) -> Factor:
        factor = self._read_factor()
        if self._next.kind != "end":
            self._refuse_token(f"name one column, or np.log of one; {_DERIVE}")
        return factor

    def _read_product(self) -> list[Interaction]:
        terms = self._read_term()
        while self._skip("*"):
            others = self._read_term()
            terms = self._drop_repeats([*terms, *others, *_cross_terms(terms, others)])
        return terms

    def _read_term(self) -> list[Interaction]:
        terms = self._read_factor_or_spline()
        while self._skip(":"):
            terms = self._drop_repeats(_cross_terms(terms, self._read_factor_or_spline()))
        return terms

    def _read_factor_or_spline(self) -> list[Interaction]:
        """Return the main effects that come next: one factor, or a spline's column and its pieces."""
        if not self._skip_call(SPLINE):
            return [(self._read_factor(),)]
        name, column = self._read_name()
        self._expect(",", _KNOTS)
        knots = self._read_knots()
        self._expect(")", _KNOTS)
        terms: list[Interaction] = [(Factor(name, column),)]
        for piece in range(1, len(knots) - 1):
            factor = Factor(f"{SPLINE}({name})[{piece}]", column, SPLINE, knots=knots, piece=piece)
            terms.append((factor,))
        return terms

    def _read_knots(self) -> tuple[str, ...]:
        if self._skip_call("c"):  # as R writes a list
            closing_bracket = ")"
        else:
            self._expect("[", _KNOTS)
            closing_bracket = "]"
        knots: list[str] = []
        while not knots or self._skip(","):
            if self._next.kind != "number" or len(knots) == MOST_KNOTS:
                self._refuse_token(_KNOTS)
            if knots and Decimal(self._next.text) <= Decimal(knots[-1]):
                self._refuse_token(_KNOTS)
            knots.append(self._take())
        if len(knots) < FEWEST_KNOTS:
            self._refuse_token(_KNOTS)
        self._expect(closing_bracket, _KNOTS)
        return tuple(knots)

    def _read_factor(self) -> Factor:
        if self._skip_call(CATEGORY):
            return self._read_category()
        if self._skip_call("factor") or self._skip_call("as.factor"):
            name, column = self._read_name()
            self._expect(")", f"factor takes one column; {_REFERENCE}")
            return Factor(f"factor({name})", column, CATEGORY)
        if self._skip_call("I"):
            return self._read_power()
        function = self._next.text
        transform = function.removeprefix("np.")
        if transform in _FUNCTIONS and self._skip_call(function):
            name, column = self._read_name()
            self._expect(")", f"{function} takes one column; {_DERIVE}")
            return Factor(f"{function}({name})", column, transform)
        start = self._next.start
        name, column = self._read_name()
        last = self._tokens[self._position - 1]
        self.bare_names.append((column, start, last.start + len(last.text)))
        return Factor(name, column)

    def _read_category(self) -> Factor:
        name, column = self._read_name()
        if not self._skip(","):
            self._expect(")", f"C takes one column, as in C(arm); {_QUOTE}")
            return Factor(f"C({name})", column, CATEGORY)
        if not self._skip_call("Treatment"):
            self._refuse_token(_REFERENCE)
        keyword = ""
        if self._skip("reference"):
            self._expect("=", _REFERENCE)
            keyword = "reference="
        spelled = self._next.text
        is_bare = self._next.kind == "number" or spelled in ("True", "False")
        level = self._take() if is_bare else self._read_quoted(_REFERENCE)
        self._expect(")", _REFERENCE)
        self._expect(")", _REFERENCE)
        return Factor(f"C({name}, Treatment({keyword}{spelled}))", column, CATEGORY, reference=level)

    def _read_power(self) -> Factor:
        remedy = f"I takes only x**2 and x**3; {_DERIVE}"
        name, column = self._read_name()
        if not self._skip("^"):
            self._expect("**", remedy)
        if self._next.text not in _POWERS:
            self._refuse_token(remedy)
        power = self._take()
        self._expect(")", remedy)
        return Factor(f"I({name} ** {power})", column, _POWERS[power])

    def _read_name(self) -> tuple[str, str]:
        """Return a name as it is written, and the column that it means."""
        if self._skip_call("Q"):
            spelled = self._next.text
            column = self._read_quoted(_QUOTE)
            self._expect(")", _QUOTE)
            return f"Q({spelled})", column
        if self._next.kind != "word" or self._is_call_next():
            self._refuse_token(_QUOTE if self._next.kind == "text" else _GRAMMAR, _REMEDIES)
        if not _is_name(self._next.text):
            self._refuse_token(_QUOTE)
        name = self._take()
        return name, name

    def _read_quoted(self, remedy: str) -> str:
        token = self._next
        content = token.text[1:-1]
        if token.kind != "text" or not content or visible(token.text) != token.text:
            self._refuse_token(remedy)
        self._take()
        return content

    def _drop_repeats(self, terms: Iterable[Interaction]) -> list[Interaction]:
        """Return each term once. The limit applies at every step, as each * doubles their number."""
        term_by_factors: dict[frozenset[Factor], Interaction] = {}
        for term in terms:
            term_by_factors.setdefault(frozenset(term), term)
        if len(term_by_factors) > MAX_TERMS:
            _refuse(self._text, f"has more than {MAX_TERMS} terms", "use fewer columns or interactions")
        return list(term_by_factors.values())

    @property
    def _next(self) -> _Token:
        return self._tokens[self._position]

    def _take(self) -> str:
        text = self._next.text
        self._position += 1
        return text

    def _skip(self, text: str) -> bool:
        """Skip the next token if it has this text, and return whether it had."""
        if self._next.text != text:
            return False
        self._position += 1
        return True

    def _is_call_next(self) -> bool:
        return self._tokens[self._position + 1].text == "("

    def _skip_call(self, function: str) -> bool:
        """Skip a function's name and its bracket, if they come next; a column may have the same name."""
        return self._is_call_next() and self._skip(function) and self._skip("(")

    def _expect(self, text: str, remedy: str) -> None:
        if not self._skip(text):
            self._refuse_token(remedy)

    def _refuse_token(self, remedy: str, remedy_by_token: dict[str, str] | None = None) -> NoReturn:
        token = self._next
        if remedy_by_token is not None:
            remedy = remedy_by_token.get(token.text, remedy)
        if token.text == "(" and "|" in self._text[token.start :].partition(")")[0]:
            remedy = _RANDOM_TERM
        if token.kind == "end":
            _refuse(self._text, "ends too early", remedy)
        shown = without_middle(token.text, _SHOWN_CHARACTERS)
        _refuse(self._text, f"cannot have {shown!r} at character {token.start + 1}", remedy)


def _is_name(text: str) -> bool:
    """Return whether a word is an identifier, with dots after its first letter as R allows them."""
    return text[0] != "." and text.replace(".", "_").isidentifier()


def _cross_terms(terms: list[Interaction], others: list[Interaction]) -> Iterable[Interaction]:
    return (tuple(dict.fromkeys(term + other)) for other in others for term in terms)


def _require_lower_terms(text: str, terms: tuple[Interaction, ...]) -> None:
    present = {frozenset(), *map(frozenset, terms)}
    for term in terms:
        for dropped in reversed(range(len(term))):
            lower = term[:dropped] + term[dropped + 1 :]
            if frozenset(lower) not in present:
                problem = f"has {_spell_term(term, ':')} without {_spell_term(lower, ':')}"
                _refuse(text, problem, f"write {_spell_term(term, '*')}, which has all lower terms")


def _spell_term(term: Interaction, sign: str) -> str:
    return without_middle(sign.join(factor.name for factor in term), _SHOWN_CHARACTERS)


def _refuse(text: str, problem: str, remedy: str) -> NoReturn:
    raise InvalidValueError(f"the formula {without_middle(text, _SHOWN_CHARACTERS)!r} {problem}; {remedy}")
