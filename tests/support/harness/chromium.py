"""Debian's Chromium without a window, as somebody uses a site's forms. `make test-ci` installs it."""

import os
import shutil
from contextlib import contextmanager

from selenium.common.exceptions import WebDriverException
from selenium.webdriver import Chrome, ChromeOptions, ChromeService
from selenium.webdriver.support.expected_conditions import alert_is_present
from selenium.webdriver.support.select import Select
from selenium.webdriver.support.wait import WebDriverWait

from support.harness.browser import Browser
from support.harness.waiting import until

QUIET = """headless disable-gpu disable-quic no-first-run disable-background-networking
disable-component-update disable-sync"""


class Visitor(Chrome):
    """Clicks, types and reads. It waits for what a page has yet to show."""

    obstacles = Browser.obstacles

    def find(self, selector):
        return until(lambda: self.find_elements("css selector", selector), pause=0.2)[0]

    def text(self, selector="body"):
        try:
            return self.execute_script(
                "return document.querySelector(arguments[0])?.innerText ?? ''", selector
            )
        except WebDriverException:  # the page is being replaced
            return ""

    def sees(self, words, selector="body", seconds=90):
        try:
            until(lambda: words in self.text(selector), seconds=seconds, pause=0.2)
        except AssertionError as error:
            raise AssertionError(f"{self.current_url} lacks {words!r}:\n{self.text()}") from error

    def press(self, label, *, confirms=False):
        """Press a button or follow a link with the keyboard."""
        path = f"//*[self::a or self::button or self::summary][starts-with(normalize-space(), '{label}')]"
        self.sees(label)
        self.find_element("xpath", path).send_keys("\n")
        if confirms:
            WebDriverWait(self, 30).until(alert_is_present()).accept()

    def fill(self, values):
        for name, value in values.items():
            control = self.find(f'[name="{name}"]:not([type=hidden])')
            if control.tag_name == "select":
                Select(control).select_by_visible_text(value)
            else:
                control.clear()
                control.send_keys(value)

    def as_wide_as(self, width, height=900):
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)

    def fetched(self, url):
        """Return the status and the text of an answer, as the page's script gets it."""
        script = "fetch(arguments[0]).then(async r => arguments[1]([r.status, await r.text()]))"
        return self.execute_async_script(script, url)


@contextmanager
def visiting(directory):
    programs = [shutil.which(name) for name in ("chromium", "chromedriver")]
    assert all(programs), "Chromium is missing; on Debian: apt-get install chromium chromium-driver"
    options = ChromeOptions()
    options.binary_location, options.accept_insecure_certs = programs[0], True
    for flag in (*QUIET.split(), f"user-data-dir={directory}", *["no-sandbox"] * (os.geteuid() == 0)):
        options.add_argument(f"--{flag}")
    visitor = Visitor(options, ChromeService(programs[1]))
    try:
        visitor.set_script_timeout(180)
        yield visitor
    finally:
        visitor.quit()
