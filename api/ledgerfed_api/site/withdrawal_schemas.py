"""The request that withdraws a patient, and its answer."""

from __future__ import annotations

from typing import Any, Final

from pydantic import BaseModel, Field

from ledgerfed_api.schemas import Schema
from ledgerfed_api.site.site_schemas import strict_like


class NewWithdrawal(BaseModel):
    """A patient who has withdrawn consent."""

    model_config = strict_like(id="P023")
    id: str = Field(max_length=200, pattern=r"\S", description="As the site's tables write it")
    only_state: bool = Field(default=False, description="Withdraw nobody who is not withdrawn already")


class WithdrawalInStudy(Schema):
    """What the withdrawal has done in one study, and `why`."""

    study: str
    reach: str = Field(description="reached, not-in, not-reached, cannot-tell or failed")
    is_waiting: bool = Field(default=False, description="No model without the patient is certified yet")
    why: str
    remains: list[str] = Field(description="What it cannot undo")
    notes: list[str] = Field(description="What was erased, and what is left to do")


class PatientWithdrawal(Schema):
    """Where a patient's withdrawal at this site stands; it also holds for later studies."""

    is_withdrawn: bool = Field(default=True, description="False only under `only_state`")
    studies: list[WithdrawalInStudy]
    is_complete: bool = Field(description="It has reached every study that has, or may have, the patient")


_IN_STUDY: Final = WithdrawalInStudy(
    study="relapse", reach="not-in", why="it has not had this id", remains=[], notes=[]
)
WITHDRAWAL_EXAMPLES: Final[dict[str, dict[str, Any]]] = {
    "PatientWithdrawal": PatientWithdrawal(studies=[_IN_STUDY], is_complete=True).model_dump()
}
