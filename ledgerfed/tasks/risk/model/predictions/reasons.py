"""Names the variables that raise a case's risk most, with their values."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Feature, Scale
from ledgerfed.data.modalities.table_encoders.static import Indicator
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.labels import Labels
from ledgerfed.display.wording import column_name, compose, plain_of
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.results.risk.feature_words import column_words, flag_words, value_words
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.data_checks.checks import Variable

SHOWN: Final = 3
LEAST: Final = 0.05
"""A variable is a reason if it adds at least so much to the log odds."""


def reasons(
    basis: RiskBasis,
    encoded: Mapping[str, Encoded],
    design: Design,
    terms: Floats,
    labels: Labels | None = None,
) -> list[str]:
    """Return a text for each case, such as "GCS.last 4 (+0.81); Age 88 (+0.52)"; `terms` are [n, columns].

    A variable's columns are summed, and its feature with the largest part is shown. The coordinates of an
    embedding count as one variable, and so does a rule, where it holds. With `labels`, which may be empty,
    features are in the words of a page.
    """
    features = {
        (name, feature.name): (feature, place)
        for name, modality in encoded.items()
        for place, feature in enumerate(modality.features)
    }

    # 1. Group the columns by variable.
    by_variable: dict[Variable, list[int]] = defaultdict(list)
    for position, column in enumerate(basis.columns):
        if column.rule is not None:
            by_variable[column.modality, column.feature].append(position)
        elif (column.modality, column.feature) in features:
            feature, _ = features[column.modality, column.feature]
            variable = "" if feature.scale is Scale.EMBEDDING else feature.variable
            by_variable[column.modality, variable].append(position)

    # 2. Sum the terms of each variable, [variables, n]. A rule that does not hold is no reason.
    is_rule = [column.rule is not None for column in basis.columns]
    terms = np.where((design.X == 0) & is_rule, 0, terms)
    groups = [np.array(columns) for columns in by_variable.values()]
    sums = np.array([terms[:, columns].sum(1) for columns in groups]).reshape(len(groups), len(terms))
    largest = np.array([columns[terms[:, columns].argmax(1)] for columns in groups], np.intp)

    def name_variable(case: int, position: int) -> str:
        column = basis.columns[position]
        if column.rule is not None:
            return column.label if labels is None else plain_of(column_words(basis, column), labels)
        feature, place = features[column.modality, column.feature]
        value = encoded[column.modality].values.item(case, place)
        if labels is None:
            return _describe_value(column.modality, feature, value)
        return plain_of(_describe_value_for_page(basis, column.modality, feature, value), labels)

    # 3. Name each case's largest sums. Lists are far quicker than arrays for single numbers.
    top_groups = np.argsort(-sums, 0)[:SHOWN]
    top_sums = np.take_along_axis(sums, top_groups, 0).T.tolist()
    top_positions = np.take_along_axis(largest.reshape(sums.shape), top_groups, 0).T.tolist()
    texts = []
    for case, has_data in enumerate(np.asarray(design.present.any(1)).tolist()):
        top = zip(top_positions[case], top_sums[case], strict=True)
        named = [
            f"{name_variable(case, position)} ({total:+.2f})" for position, total in top if total >= LEAST
        ]
        texts.append("; ".join(named) if has_data else "no data")
    return texts


def _describe_value(modality: str, feature: Feature, value: float) -> str:
    if feature.scale is Scale.EMBEDDING:
        return modality
    if isinstance(feature, Indicator):
        return f"{feature.variable} is {'missing' if value else 'recorded'}"
    if feature.scale is Scale.FLAG:
        return feature.name if value else f"not {feature.name}"
    if feature.statistic == "count":
        return f"{feature.variable} measured {np.expm1(value):.0f} times"
    return f"{feature.name} {value:.4g}"


def _describe_value_for_page(basis: RiskBasis, modality: str, feature: Feature, value: float) -> str:
    if feature.scale is Scale.EMBEDDING:
        return modality
    if isinstance(feature, Indicator):
        return compose("{} is {}", column_name(feature.variable), "missing" if value else "recorded")
    if feature.scale is Scale.FLAG:
        return flag_words(basis, modality, feature.name, is_set=bool(value))
    if feature.statistic == "count":
        return compose("{} measured {:.0f} times", column_name(feature.variable), np.expm1(value))
    return value_words(basis, modality, feature.name, f"{value:.4g}")
