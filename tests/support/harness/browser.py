"""Firefox without a window: what a visitor of the pages sees. `make test-all` installs it."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from selenium.webdriver import Firefox, FirefoxOptions, FirefoxService

INSTALLED: Final = Path(sys.prefix) / "browser"
AXE: Final = Path(__file__).parents[2] / "clients" / "node_modules" / "axe-core" / "axe.min.js"
"""Finds what people who see little, or use no mouse, stumble over."""
DARK: Final = "ui.systemUsesDarkTheme"


class Browser(Firefox):
    """A browser that remembers what pages reported as errors."""

    log: Path

    def errors(self, site: str) -> list[str]:
        """Return the errors that pages of a site caused."""
        lines = self.log.read_text("utf-8", "replace").splitlines()
        return [line for line in lines if "error" in line.lower() and site in line]

    def show_as_wide_as(self, width: int, height: int = 800) -> None:
        """Give pages this size; a window cannot be as narrow as a phone."""
        size = {"width": width, "height": height}
        self.browsing_context.set_viewport(context=self.current_window_handle, viewport=size)

    def obstacles(self) -> list[str]:
        """Return what axe finds serious or worse on the page, with the first element that has it."""
        self.execute_script(AXE.read_text("utf-8"))
        found: dict[str, Any] = self.execute_async_script(
            "const done = arguments[0]; axe.run().then(done, e => done({violations: [{id: String(e)}]}))"
        )
        grave = [v for v in found["violations"] if v.get("impact") in ("serious", "critical", None)]
        return [f"{v['id']}: {v['nodes'][0]['html'] if v.get('nodes') else ''}" for v in grave]


@contextmanager
def browsing(directory: Path, *, dark: bool = False) -> Iterator[Browser]:
    """Start a browser that keeps its log in `directory`; it ends when this is left."""
    options = FirefoxOptions()
    options.add_argument("-headless")
    options.enable_bidi = True
    options.binary_location = str(INSTALLED / "bin" / "FirefoxApp" / "firefox")
    options.set_preference("devtools.console.stdout.content", True)
    options.set_preference(DARK, int(dark))
    log = directory / "browser.log"
    libraries = {**os.environ, "LD_LIBRARY_PATH": str(INSTALLED / "lib")}
    service = FirefoxService(str(INSTALLED / "bin" / "geckodriver"), log_output=str(log), env=libraries)
    browser = Browser(options, service)
    browser.log = log
    try:
        yield browser
    finally:
        browser.quit()
