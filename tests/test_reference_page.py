"""docs/interfaces/commands.md has what the program says of itself."""

from __future__ import annotations

import reference_page


def test_the_reference_has_every_command_setting_and_resource():
    assert reference_page.PAGE.read_text("utf-8") == reference_page.page(), (
        "run: python scripts/reference_page.py"
    )


def test_the_settings_of_the_tasks_are_current():
    assert reference_page.SETTINGS_PAGE.read_text("utf-8") == reference_page.settings_page()
    assert reference_page.RIGHTS_PAGE.read_text("utf-8") == reference_page.rights_page()
