// Keeps the form of a draft in step with its choices. After each choice the server draws the form anew, and only
// what differs is changed, so focus and open parts stay. What was typed meanwhile is sent first, and never lost.
import { clearMarks, gather, mark, post, showRefusal, unmark } from "./forms.js";
import { morphChildren } from "./live.js";
import { element } from "./review.js";

const UNPROCESSABLE = 422;
const form = document.getElementById("draft"), preview = document.getElementById("preview");
const address = path => `${document.body.dataset.top}/propose/${path}`;
const parse = html => new DOMParser().parseFromString(html, "text/html");
const say = (...parts) => form.querySelector("output").replaceChildren(...parts);

function showDrawnValues() {
  for (const control of form.querySelectorAll("#choices :is(input, select)")) {
    if (control.type === "file") control.value = "";
    else if (control.type === "checkbox") control.checked = control.defaultChecked;
    else if (control.tagName === "SELECT") {
      control.selectedIndex = Math.max(0, [...control.options].findIndex(option => option.defaultSelected));
    } else if (control.value.trim() !== control.defaultValue) control.value = control.defaultValue;
  }
}

function show(html, keepsMarks) {
  const focused = document.activeElement, marks = clearMarks(form);
  morphChildren(document.getElementById("choices"), parse(html).getElementById("choices"));
  showDrawnValues();
  for (const [field, words] of marks) if (keepsMarks && field.isConnected) mark(field, words);
  if (focused !== document.activeElement) (focused.isConnected ? focused : document.getElementById(focused.id))?.focus();
}

async function draw(action, nextFocus) {
  const { body, controls } = await gather(form);
  const answer = await post(address("form"), { ...body, action });
  if (!answer.ok) {
    if (answer.status === UNPROCESSABLE && body.upload) form.elements.upload.value = "";
    return showRefusal(form, controls, answer);
  }
  const html = await answer.text();
  const hasChanged = JSON.stringify((await gather(form)).body) !== JSON.stringify(body);
  if (hasChanged) return draw(action, nextFocus);
  show(html, !action && !body.upload);
  if (!form.querySelector(".refused") && form.ariaBusy !== "true") say();
  document.getElementById(body.upload ? "add-analysis" : nextFocus)?.focus();
}

async function showPreview() {
  clearMarks(form);
  say(element("p", "Generating rows…"), element("progress"));
  const { body, controls } = await gather(form);
  const answer = await post(address("preview"), body);
  if (!answer.ok) return showRefusal(form, controls, answer);
  preview.replaceChildren(...parse(await answer.text()).getElementById("preview").childNodes);
  preview.hidden = false;
  say();
  preview.focus({ preventScroll: true });
  preview.scrollIntoView();
}

// Requests take turns. The form has `data-pending` until the last has ended.
let last = Promise.resolve();
function enqueue(request) {
  form.dataset.pending = "";
  const turn = last = last
    .then(request)
    .catch(error => say(element("p", `The node did not answer (${error.message}). Your entries are kept.`, "bad")))
    .then(() => { if (turn === last) delete form.dataset.pending; });
}

function clearFollowers(column) {
  for (const control of column.closest("[data-row]").querySelectorAll("[data-follows]")) {
    if (control.type === "checkbox") control.checked = false;
    else control.value = "";
  }
}

form?.addEventListener("input", ({ target }) => {
  preview.hidden = true;
  unmark(target.closest("[aria-invalid]"));
});

form?.addEventListener("change", ({ target }) => {
  preview.hidden = true;
  unmark(target.closest("[aria-invalid]"));
  if ("leads" in target.dataset) clearFollowers(target);
  if (target.matches("select, [type=checkbox], [type=file], [data-grows]")) enqueue(() => draw(""));
});

form?.addEventListener("click", ({ target }) => {
  const { action, then } = target.dataset;
  if (target.id === "show-preview") enqueue(showPreview);
  else if (action) {
    preview.hidden = true;
    enqueue(() => draw(action, then));
  }
});
