"""Selects a few of many terms by forward selection, and cross-validates them on blocks of rows.

Rules:
- errors are autocorrelated (Cochrane and Orcutt 1949), and large ones count less (Huber 1964). So neither a
  level that wanders nor a holiday selects a term;
- the terms are as many as minimise an information criterion with a penalty for the search;
- each block's errors are those of coefficients that were fitted without it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.tasks.forecast.model.own_year import autocorrelation

PENALTY: Final = 8.0
"""What a term must add to twice the log likelihood: about as much as the best of 250 useless ones does."""
_MOST_TERMS: Final = 32
_ROWS_PER_TERM: Final = 2
_HUBER: Final = 2.0
"""From so many mean absolute errors on, an error counts by its size and not by its square."""
_PASSES: Final = 4
_ROUNDING: Final = 1e-9


@dataclass(frozen=True, slots=True, eq=False)
class CrossFit:
    """A regression of n rows on k columns.

    Attributes:
        coefficients: those of the fit to all rows, float64 [k]; 0 for a term that is not selected.
        held_out: those of the fit without each block, float64 [blocks, k].
        errors: each row's error by the fit without its block, `whitened`; float64 [n].
        stays: the autocorrelation that they had.
    """

    coefficients: Floats
    held_out: Floats
    errors: Floats
    stays: float


def cross_fit(X: Floats, y: Floats, blocks: Integers, forced: int) -> CrossFit:
    """Regress y [n] on the first `forced` columns of X [n, k], and on those of the others that are selected.

    The `blocks` [n] are numbered from 0.
    """
    errors, stays = _first_errors(X[:, :forced], y)
    for _ in range(_PASSES):
        roots = np.sqrt(_weights(errors))
        columns, target = whitened(X, stays) * roots[:, None], whitened(y, stays) * roots
        chosen = [*range(forced), *_selected(columns, target, forced)]
        fits = np.zeros((blocks.max() + 2, X.shape[1]))
        fits[:, chosen] = _without_each_block(columns[:, chosen], target, blocks)
        errors, stays = _without_autocorrelation(y - np.sum(X[:, chosen] * fits[:, chosen][blocks], axis=1))
    return CrossFit(fits[-1], fits[:-1], errors, stays)


def best_score(X: Floats, y: Floats, terms: Floats) -> float:
    """Return the largest squared t statistic of one of the `terms` [n, k] for what X leaves of y."""
    errors, stays = _first_errors(X, y)
    if np.abs(errors).max() <= _ROUNDING * np.abs(y).max():
        return 0.0
    weights, columns = _weights(errors), whitened(terms - terms.mean(axis=0), stays)
    sizes = weights @ columns**2 * np.mean(weights * errors**2)
    return float(np.max(((weights * errors) @ columns) ** 2 / np.where(sizes > _ROUNDING, sizes, np.inf)))


def huber_losses(errors: Floats, reference: Floats) -> Floats:
    """Return the squared `errors` [n]; beyond the limit of the `reference` ones, they grow linearly."""
    sizes, limit = np.abs(errors), _limit(reference)
    return np.where(sizes > limit, 2 * limit * sizes - limit**2, sizes**2)


def whitened(values: Floats, stays: float) -> Floats:
    """Return the rows of `values` [n, ...], each less the share `stays` of the one before."""
    rows = values.copy()
    rows[0] *= np.sqrt(1 - stays**2)
    rows[1:] -= stays * values[:-1]
    return rows


def _limit(errors: Floats) -> float:
    return _HUBER * float(np.abs(errors).mean())


def _weights(errors: Floats) -> Floats:
    limit = _limit(errors) + _ROUNDING
    return limit / np.maximum(np.abs(errors), limit)


def _first_errors(X: Floats, y: Floats) -> tuple[Floats, float]:
    return _without_autocorrelation(y - X @ np.linalg.lstsq(X, y, rcond=None)[0])


def _without_autocorrelation(errors: Floats) -> tuple[Floats, float]:
    limit = _limit(errors)
    stays = max(0.0, autocorrelation(np.clip(errors, -limit, limit)))
    return whitened(errors, stays), stays


def _without_each_block(X: Floats, y: Floats, blocks: Integers) -> Floats:
    """Return least squares of y [n] on X [n, k] without each block, and last with all; [blocks + 1, k]."""
    table = np.column_stack([X, y])
    parts = [table[blocks == block] for block in range(blocks.max() + 1)]
    total = table.T @ table
    products = np.array([*(total - part.T @ part for part in parts), total])
    ridge = _ROUNDING * np.eye(X.shape[1])  # for a column that varies in one block only
    return np.asarray(np.linalg.solve(products[:, :-1, :-1] + ridge, products[:, :-1, -1:])[..., 0])


def _selected(X: Floats, y: Floats, forced: int) -> list[int]:
    """Return the columns of X [n, k] that are selected after the `forced` ones; of equals, the first."""
    rows, width = X.shape
    if width == forced:
        return []
    table = np.column_stack([X, y])
    most = min(forced + _MOST_TERMS, rows // _ROWS_PER_TERM)
    cholesky = np.zeros((most, width + 1))
    unexplained, with_y = np.sum(table**2, axis=0), y @ table
    negligible = _ROUNDING * unexplained.max()
    terms: list[int] = []
    best, least = 0, np.inf
    for step in range(most):
        column = step
        if step >= forced:
            gains = with_y[:-1] ** 2 / np.where(unexplained[:-1] > negligible, unexplained[:-1], np.inf)
            column = int(np.argmax(gains >= (1 - _ROUNDING) * gains.max()))
        if unexplained[column] > negligible:
            products = X[:, column] @ table - cholesky[:, column] @ cholesky
            cholesky[step] = products / np.sqrt(unexplained[column])
            unexplained -= cholesky[step] ** 2
            with_y -= cholesky[step] * cholesky[step, -1]
            if step >= forced:
                terms.append(column)
        penalty = PENALTY * len(terms) * rows / (rows - step)
        if (criterion := rows * np.log(max(unexplained[-1], negligible)) + penalty) < least:
            best, least = len(terms), criterion
    return terms[:best]
