"""Fills in a custodian's forms, the codebook and the review, by the words on the page."""

import os

from selenium.webdriver.support.select import Select

from support.harness.waiting import until


def look(browser, name):
    """Hold the page to axe and to a phone's width; with SCREENSHOTS=DIRECTORY, keep its pictures."""
    for width in (390, 1280):
        browser.as_wide_as(width)
        browser.execute_script("scrollTo(0, 0)")
        assert browser.execute_script("return document.documentElement.scrollWidth") <= width, name
        if kept := os.environ.get("SCREENSHOTS"):
            height = browser.execute_script("return document.body.scrollHeight")
            browser.as_wide_as(width, min(height, 2600 if width < 400 else 1900))
            browser.save_screenshot(f"{kept}/{name}-{width}.png")
    assert browser.obstacles() == [], name


def describe(browser, column, *, kind=None, codes=None, missing=(), **texts):
    """Fill in a column's entry of the codebook; `texts` are its label, name and unit."""
    entry = browser.find(f'[data-entry="{column}"]')
    if kind:
        Select(entry.find_element("css selector", "select")).select_by_visible_text(kind)
    fields = {f"/{key}": text for key, text in texts.items()}
    fields |= {f"/codes/{code}": level for code, level in (codes or {}).items()}
    for ending, text in fields.items():
        control = entry.find_element("css selector", f'[name$="{ending}"]')
        control.clear()
        control.send_keys(text)
    for code in missing:
        if boxes := entry.find_elements("css selector", f"""[type=checkbox][value='"{code}"']:enabled"""):
            boxes[0].send_keys("" if boxes[0].is_selected() else " ")
        else:
            entry.find_elements("css selector", "[data-another]")[-1].send_keys(code)


def confirm_codebook(browser):
    """Confirm the form; if it suggests no id, say that there is none."""
    if not (ids := browser.find("#ids select")).get_property("value"):
        Select(ids).select_by_visible_text("There is none")
    browser.press("Confirm the codebook")
    until(lambda: "/codebook" not in browser.current_url or browser.text("output .bad"))
    assert "/codebook" not in browser.current_url, browser.text("output")


def map_column(browser, name, column=None, levels=None):
    """Choose the site's column for one of the study's, and the study's level for some of its codes."""
    row = f'#mapping [data-name="{name}"]'
    if column:
        choice = browser.find(f"{row} [data-column]")
        Select(choice).select_by_value(column)
        until(lambda: not choice.get_property("validationMessage"))
    for fold in (
        browser.find_elements("css selector", f"{row} .settled:not([open]) > summary") if levels else ()
    ):
        fold.send_keys("\n")
    for code, level in (levels or {}).items():
        Select(browser.find(f'{row} [name$="/codes/{code}"]')).select_by_visible_text(level)


def check(browser, verdict="The data fit."):
    browser.press("Check the data")
    browser.sees(verdict, "#signature output")


def sign(browser, label):
    check(browser, "The data fit")
    browser.fill({"ethics": "EC 2026-114"})
    browser.press(label, confirms=True)
    until(lambda: "Check the data" not in browser.text() and "/studies/" in browser.current_url)
