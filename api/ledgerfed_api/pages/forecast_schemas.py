"""What /v1/forecasts and /v1/forecasts/models answer, for the API's description."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict, Field


class ForecastRow(BaseModel):
    """The forecast of one series for one time, with its prediction intervals."""

    model_config = ConfigDict(serialize_by_alias=True)

    unique_id: str = Field(description="The series")
    ds: str | int = Field(description="The time, in UTC if the series has a zone; or the number of the row")
    ledgerfed: float | None = Field(description="The forecast")
    lo_80: float | None = Field(alias="ledgerfed-lo-80", description="Lower end of the 80 % interval")
    hi_80: float | None = Field(alias="ledgerfed-hi-80", description="Upper end of the 80 % interval")
    lo_95: float | None = Field(alias="ledgerfed-lo-95", description="Lower end of the 95 % interval")
    hi_95: float | None = Field(alias="ledgerfed-hi-95", description="Upper end of the 95 % interval")
    alone: float | None = Field(description="The forecast of the member's own models")
    naive: float | None = Field(description="The seasonal naive forecast")
    cutoff: str | int = Field(description="The last time that was known, written as ds is")
    round: int = Field(description="The round that certified the global model")
    model: str = Field(description="Hash of that model")
    manifest: str = Field(description="Hash of that round's manifest")


class Forecasts(BaseModel):
    """A member's newest forecasts."""

    target: str = Field(description="What is forecast")
    unit: str
    forecasts: list[ForecastRow]


class TriedModel(BaseModel):
    """A model that was tried for a series."""

    model: str
    weight: float = Field(description="Its share of the forecast")
    weight_alone: float = Field(description="Its share without the federation")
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
    weight_alone: float


class ForecastModels(BaseModel):
    """The models behind a member's newest forecasts."""

    series: list[SeriesModels]
    summary: list[TriedModelSummary]
