"""Recognises the names of months in European languages, in full or abbreviated, with or without accents."""

from __future__ import annotations

import unicodedata
from collections import Counter
from functools import lru_cache
from typing import Final

NAME: Final = r"(?P<name>[^\W\d_]{3,12})\.?"
"""A regular expression for a word that may be a month's name."""
_LANGUAGES: Final = (
    "january february march april may june july august september october november december",
    "januar februar marz april mai juni juli august september oktober november dezember",
    "janner feber maerz april mai juni juli august september oktober november dezember",
    "jan feb mrz apr mai jun jul aug sep okt nov dez",
    "janvier fevrier mars avril mai juin juillet aout septembre octobre novembre decembre",
    "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
    "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
    "janeiro fevereiro marco abril maio junho julho agosto setembro outubro novembro dezembro",
    "januari februari maart april mei juni juli augustus september oktober november december",
    "jan feb mrt apr mei jun jul aug sep okt nov dec",
    "januari februari mars april maj juni juli augusti september oktober november december",
    "januar februar marts april maj juni juli august september oktober november desember",
    "styczen luty marzec kwiecien maj czerwiec lipiec sierpien wrzesien pazdziernik listopad grudzien",
    "stycznia lutego marca kwietnia maja czerwca lipca sierpnia wrzesnia pazdziernika listopada grudnia",
    "leden unor brezen duben kveten cerven cervenec srpen zari rijen listopad prosinec",
    "tammikuu helmikuu maaliskuu huhtikuu toukokuu kesakuu heinakuu elokuu syyskuu lokakuu "
    "marraskuu joulukuu",
    "ianuarie februarie martie aprilie mai iunie iulie august septembrie octombrie noiembrie decembrie",
    "januar februar marcius aprilis majus junius julius augusztus szeptember oktober november december",
)
_NAMES: Final = [(name, at) for names in _LANGUAGES for at, name in enumerate(names.split(), start=1)]
_BEGINNINGS: Final = {(name[:end], at) for name, at in _NAMES for end in range(3, len(name))}
_MEANINGS: Final = Counter(beginning for beginning, _ in _BEGINNINGS)
_MONTHS: Final = {word: at for word, at in _BEGINNINGS if _MEANINGS[word] == 1} | dict(_NAMES)
_MONTHS.update((name[:3], at) for name, at in _NAMES[:12])


@lru_cache(maxsize=1024)
def month_named(word: str) -> int:
    """Return the month, 1 to 12, that `word` names in full or by three or more letters; else 0.

    Where languages disagree on an abbreviation, English counts.
    """
    return _MONTHS.get(unaccented(word).removesuffix("."), 0)


def unaccented(text: str) -> str:
    """Return a text in small letters without accents."""
    return "".join(c for c in unicodedata.normalize("NFKD", text.casefold()) if not unicodedata.combining(c))
