"""Alembic runs on the connection and in the transaction that `ledgerfed.store.migrations` hands over."""

from __future__ import annotations

from alembic import context

from ledgerfed.store.tables import metadata

context.configure(
    connection=context.config.attributes["connection"],
    target_metadata=metadata,
    render_as_batch=True,
    transactional_ddl=True,
)
context.config.attributes["began_at"] = context.get_context().get_current_revision()
context.run_migrations()
