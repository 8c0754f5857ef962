"""The index knows each federation's version of the contract, whose rules its events are replayed by."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import context, op

revision = "0007"
down_revision = "0006"
branch_labels = None
depends_on = None
_OF_THE_FIRST_CONTRACT = ("0001", "0002", "0003")
"""The programs that wrote these schemas knew no other contract."""


def upgrade() -> None:
    op.add_column(
        "federations", sa.Column("contract_version", sa.BigInteger, nullable=False, server_default="2")
    )
    if context.config.attributes["began_at"] in _OF_THE_FIRST_CONTRACT:
        op.execute("UPDATE federations SET contract_version = 1")


def downgrade() -> None:
    op.execute("ALTER TABLE federations DROP COLUMN contract_version")
