"""What /v1/forecasts and /v1/forecasts/models answer, for the API's description."""

from __future__ import annotations

from typing import Final

from pydantic import BaseModel, Field

from ledgerfed.limits import MOST_HORIZON
from ledgerfed_api.own_forecasts import MOST_LEVELS
from ledgerfed_api.query import REPEATABLE
from ledgerfed_api.schemas import Paged

_LEVEL: Final = {"type": "number", "minimum": 1, "exclusiveMaximum": 100}
PARAMETERS: Final = [
    {"name": name, "in": "query", "required": False, "description": description, "schema": schema}
    for name, description, schema in (
        (
            "horizon",
            "The horizon, in time steps; default: the federation's",
            {"type": "integer", "minimum": 1, "maximum": MOST_HORIZON},
        ),
        (
            "level",
            "A prediction interval's level in per cent; repeatable; default: 80 and 95",
            {"type": "array", "items": _LEVEL, "maxItems": MOST_LEVELS},
        ),
        (
            "series",
            f"Only the series of this name. {REPEATABLE}",
            {"type": "array", "items": {"type": "string"}},
        ),
        (
            "total",
            "Totals over each whole period, such as D, W (Monday to Sunday) or MS, or with `series` over the "
            "member's series; repeat it for both",
            {"type": "array", "items": {"type": "string"}},
        ),
    )
]
"""Only described: `own_forecasts.Asked` reads them, and refuses a value in the words of the command line."""


class PredictionInterval(BaseModel):
    """The range that is expected to hold the value in `level` per cent of cases."""

    level: float
    lower: float | None
    upper: float | None


class ForecastItem(BaseModel):
    """The forecast of one series for one time, with its prediction intervals."""

    unique_id: str = Field(description="The series")
    ds: str | int = Field(
        description="The time, with its offset if the series has a zone; or the row's number"
    )
    forecast: float | None = Field(description="The federated forecast")
    lower: float | None = Field(description="Lower end of the prediction interval at the answer's `level`")
    upper: float | None = Field(description="Its upper end")
    intervals: list[PredictionInterval] = Field(description="One for each level, ascending")
    local: float | None = Field(description="The forecast of the member's local models")
    baseline: float | None = Field(description="The seasonal naive forecast")
    cutoff: str | int = Field(description="The last time that was known, written as ds is")
    round: int = Field(description="The round that certified the global model")
    model: str = Field(description="Hash of that model")
    manifest: str | None = Field(
        description="Hash of that round's manifest; null until the node has forecast"
    )


class Forecasts(Paged):
    """A member's newest forecasts."""

    target: str = Field(description="What is forecast")
    unit: str
    round: int | None = Field(description="The round that certified the global model; null without rows")
    model: str | None = Field(description="Hash of that model")
    notes: list[str] = Field(description="What was not used, and which series have no forecast")
    level: float | None = Field(description="Of `lower` and `upper`: the highest one; null without rows")
    items: list[ForecastItem]


class TriedModel(BaseModel):
    """A model that was tried for a series."""

    model: str
    weight: float = Field(description="Its share of the forecast")
    local_weight: float = Field(description="Its share of the local forecast")
    validation_error: float | None = Field(description="RMSE in rolling-origin validation")
    chosen: bool = Field(description="Whether it makes the member's update")
    parameters: dict[str, float | None]


class SeriesModels(BaseModel):
    """The models behind the forecast of a series, the heaviest first."""

    series: str
    family: str = Field(description="The member's model family, or auto")
    models: list[TriedModel]


class TriedModelSummary(BaseModel):
    """A model over all series; the weights are means."""

    model: str
    tried: int = Field(description="For so many series")
    chosen: int = Field(description="For so many series")
    weight: float
    local_weight: float


class ForecastModels(Paged):
    """The models behind a member's newest forecasts."""

    items: list[SeriesModels]
    summary: list[TriedModelSummary] = Field(description="Over all series, on every page")
    notes: list[str] = Field([], description="What was not used, and which series have no forecast")
