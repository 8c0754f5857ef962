"""The picture of the page in the README: `make screenshots`."""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path

from support.harness.browser import browsing
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.waiting import until

WIDTH, HEIGHT = 1_100, 1_225


def main(target: Path) -> None:
    """Write what the page shows after `ledgerfed demo`."""
    with tempfile.TemporaryDirectory() as home:
        workspace = str(Path(home) / "demo")
        assert called("demo", "--dir", workspace, "--json").code == 0
        served = Running(*PROGRAM, "serve", "--dir", workspace, "--port", "0", "--json")
        try:
            url = str(served.expect(lambda line: "url" in line)["url"])
            with browsing(Path(home)) as browser:
                browser.show_as_wide_as(WIDTH, HEIGHT)
                browser.get(url)
                until(lambda: browser.find_elements("css selector", ".chart canvas"))
                browser.save_screenshot(str(target))
        finally:
            served.end()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
