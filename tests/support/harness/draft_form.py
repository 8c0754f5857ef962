"""Fills in the form of a draft as a researcher does: by the labels on the page, and with the keyboard.

form = DraftForm(browser)
form.answer({"Name": "aspirin", "Purpose": "Deaths by arm", "Data set": "registry"})
form.analysis("Table 1", {"Columns to describe": ["Age (years)", "Sex"], "Groups": "Arm"})
form.analysis("Cox model", {"Follow-up time": "Days", "Event": ("Status", "dead")},
              predictors=["Age (years)", ("Arm", "placebo")])
form.ranges({"Age (years)": (18, 110), "Days": (0, 400)})
form.send()
"""

from selenium.webdriver.support.select import Select

from support.harness.waiting import until

_IS_LOADED = "return document.readyState === 'complete' && document.querySelector('#draft') !== null"
_FIND = """
const [scope, label, last] = arguments, root = document.querySelector(scope);
const titles = [...root.querySelectorAll("label > span:first-child, fieldset > legend")];
const named = titles.filter(title => title.textContent.trim() === label);
const title = last ? named.at(-1) : named[0];
if (!title) return null;
for (let part = title; (part = part.parentElement.closest("details"));) part.open = true;
return title.tagName === "LEGEND" ? title.parentElement : title.parentElement.querySelector("input, select");
"""


class DraftForm:
    """The form on a `chromium.Visitor`'s page."""

    def __init__(self, browser):
        self.browser = browser

    def settle(self):
        until(lambda: self.browser.find("#draft").get_attribute("data-pending") is None, pause=0.05)

    def field(self, label, scope="#draft", *, last=False):
        """Return the control or the group of a label, after opening what folds it away."""
        until(lambda: self.browser.execute_script(_IS_LOADED))  # a sign-in's redirects may still be under way
        control = self.browser.execute_script(_FIND, scope, label, last)
        assert control, f"{scope} has no field {label!r}:\n{self.browser.text(scope)}"
        return control

    def answer(self, answers, scope="#draft", *, last=False):
        """Give each label its answer: a text, a list of ticks or numbers, or an event's column and level."""
        for label, answer in answers.items():
            control = self.field(label, scope, last=last)
            if isinstance(answer, tuple):
                self._choose(control, answer[0])
                self._choose(self._next_list(control), answer[1])
            elif isinstance(answer, list):
                for index, item in enumerate(answer):
                    self._tick_or_type(control, index, item)
            elif control.tag_name == "select":
                self._choose(control, answer)
            else:
                self._type(control, answer)

    def analysis(self, method, answers=None, *, predictors=()):
        """Fill in the form's empty analysis, or a new one, and return its scope.

        A predictor is a column, or a column with its reference level or shape.
        """
        script = "return [...document.querySelectorAll('fieldset.analysis')].map(part => part.id)"
        is_blank = "return !document.querySelector('#analysis-1 input:checked')"
        known = self.browser.execute_script(script)
        is_table_one = (
            len(known) == 1
            and self.browser.find_elements("css selector", "#analysis-1 [name$='/method']")
            and self.chosen("Method", "#analysis-1") == "Table 1"
        )
        if not (is_table_one and self.browser.execute_script(is_blank)):
            self.press("Add an analysis")
        scope = f"#{self.browser.execute_script(script)[-1]}"
        self.answer({"Method": method, **(answers or {})}, scope)
        for predictor in predictors:
            self.answer({"Add a predictor": predictor}, scope)
        return scope

    def ranges(self, ranges):
        """Give each number, by its title and unit, its two ends."""
        for title, ends in ranges.items():
            groups = self.browser.find_elements("css selector", "#ranges .column")
            [group] = [group for group in groups if group.find_element("css selector", "p").text == title]
            for box, end in zip(group.find_elements("css selector", "[type=text]"), ends, strict=True):
                self._type(box, end)

    def chosen(self, label, scope="#draft"):
        control = self.field(label, scope)
        if control.tag_name == "select":
            return Select(control).first_selected_option.text
        if control.tag_name == "input":
            return control.get_attribute("value")
        return [tick.text for tick in control.find_elements("css selector", "label:has(:checked)")]

    def press(self, label):
        self.browser.press(label)
        self.settle()

    def marked(self):
        """Return the message of each marked field, by the field's name."""
        script = """return [...document.querySelectorAll('#draft [aria-invalid]')].map(field =>
            [field.dataset.field ?? field.name, field.nextElementSibling.textContent])"""
        return dict(self.browser.execute_script(script))

    def send(self, label="Send it"):
        """Send the form, and wait for the draft's page."""
        self.browser.press(label)
        until(lambda: "/drafts/" in self.browser.current_url or self.browser.text("#draft output .bad"))
        assert "/drafts/" in self.browser.current_url, (self.browser.text("output"), self.marked())

    def _choose(self, control, text):
        """Choose an option by its words; Selenium's own way fails on a text with both kinds of quotes."""
        options = control.find_elements("tag name", "option")
        texts = self.browser.execute_script("return [...arguments[0].options].map(o => o.text)", control)
        assert text in texts, f"{text!r} is not among {texts}"
        options[texts.index(text)].click()
        self.settle()

    def _next_list(self, control):
        script = "return arguments[0].closest('[data-row]').querySelectorAll('select')[1]"
        return self.browser.execute_script(script, control)

    def _type(self, control, text):
        control.send_keys("\ue009a\ue000\ue003", str(text), "\t")  # in place of all that it has
        self.settle()

    def _tick_or_type(self, group, index, item):
        if boxes := group.find_elements("css selector", "[data-grows]"):
            self._type(boxes[index], item)
            return
        ticks = {tick.text: tick for tick in group.find_elements("tag name", "label")}
        assert item in ticks, f"{item!r} is not among {[*ticks]}"
        ticks[item].find_element("tag name", "input").send_keys(" ")
        self.settle()
