// Sends a form as the JSON of a REST request. A refusal keeps what was typed, and marks the fields that it names.
import { element, forgetCheck, showCheck } from "./review.js";
import { UNAUTHORIZED, askToSignIn } from "./session.js";

const CONFLICT = 409;
const listed = text => text.split(",").map(part => part.trim()).filter(Boolean);
const number = text => Number.isFinite(Number(text)) ? Number(text) : text; // the server refuses the rest
const READ = { number, json: JSON.parse, true: () => true, numbers: text => listed(text).map(number) };

function counts(control, route) {
  const only = control.closest("[data-only]")?.dataset.only;
  if (!control.name || control.closest("[hidden]") || (only && only !== route)) return false;
  return control.type === "checkbox" ? control.checked : control.value.trim() !== "";
}

// Returns the request's body, and each control by its pointer in that body.
export async function gather(form, route) {
  const body = JSON.parse(form.dataset.body ?? "{}"), places = new Map(), controls = new Map();
  for (const control of form.elements) {
    if (!counts(control, route)) continue;
    const text = control.type === "file" ? await control.files[0].text() : control.value.trim();
    const keys = control.name.split("/"), path = [];
    let part = body;
    keys.forEach((key, at) => {
      const name = keys.slice(0, at + 1).join("/");
      if (key.startsWith("#") && !places.has(name)) places.set(name, part.length);
      const place = places.get(name) ?? decodeURIComponent(key);
      path.push(place);
      if (at === keys.length - 1) part[place] = (READ[control.dataset.as] ?? String)(text);
      else part = part[place] ??= keys[at + 1].startsWith("#") ? [] : Object.create(null);
    });
    controls.set(path.join("/"), control);
  }
  return { body, controls };
}

export function post(address, body) {
  return fetch(address, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
}

// Returns the control that has sent a pointer's value, or else the empty control or the group that is closest to it.
function fieldAt(form, controls, path) {
  const holds = own => (path + "/").startsWith(own + "/");
  const sender = [...controls].find(([own]) => holds(own))?.[1];
  if (sender && sender.type !== "hidden") return sender;
  const pathOf = field => (field.dataset.field ?? field.name).replaceAll("#", "");
  const fields = [...form.querySelectorAll("[data-field], :is(input, select, textarea)[name]:not([type=hidden])")];
  return fields.filter(field => holds(pathOf(field))).sort((a, b) => pathOf(b).length - pathOf(a).length)[0];
}

const marks = new WeakMap();
let marksMade = 0;

export function mark(field, words) {
  unmark(field);
  const note = element("small", words, "refused");
  note.id = `refused-${++marksMade}`;
  marks.set(field, note);
  field.setAttribute("aria-invalid", "true");
  field.setAttribute("aria-describedby", note.id);
  field.after(note);
}

export function unmark(field) {
  if (!marks.has(field)) return;
  marks.get(field).remove();
  marks.delete(field);
  field.removeAttribute("aria-invalid");
  field.removeAttribute("aria-describedby");
}

// Returns each field that was marked, with its words.
export function clearMarks(form) {
  const fields = [...form.querySelectorAll("[aria-invalid]")].filter(field => marks.has(field));
  const marked = fields.map(field => [field, marks.get(field).textContent]);
  fields.forEach(unmark);
  return marked;
}

export async function showRefusal(form, controls, answer) {
  const output = form.querySelector("output"), problem = await answer.json(), fields = [];
  output.replaceChildren();
  if (answer.status === UNAUTHORIZED) {
    output.append(askToSignIn(element("p", "", "bad"), "Then send this form again: your entries are kept."));
    return;
  }
  for (const { pointer, detail } of problem.errors ?? []) {
    const path = pointer.replace(/^body\//, ""), field = fieldAt(form, controls, path);
    if (!field) {
      if (detail !== problem.detail) output.append(element("p", `${path}: ${detail}`, "bad"));
      continue;
    }
    for (let part = field; (part = part.parentElement.closest("details"));) part.open = true;
    mark(field, detail);
    fields.push(field);
  }
  const why = fields.length > 1 ? `${fields.length} fields are marked.` : problem.errors?.[0]?.detail;
  output.prepend(element("p", fields.length ? `Nothing was changed: ${why}` : problem.detail, "bad"));
  const first = form.querySelector("[aria-invalid]");
  const control = first?.matches("input, select, textarea") ? first : first?.querySelector("input, select, button");
  if (control) control.focus();
  else output.scrollIntoView({ block: "nearest" });
}

document.addEventListener("submit", async event => {
  const form = event.target, button = event.submitter;
  if (!("json" in form.dataset)) return;
  event.preventDefault();
  if (form.ariaBusy === "true" || (button.dataset.confirm && !confirm(button.dataset.confirm))) return;
  const output = form.querySelector("output"), method = button.dataset.method, isCheck = "checks" in button.dataset;
  clearMarks(form);
  form.ariaBusy = "true";
  if (isCheck) forgetCheck(form);
  output.replaceChildren(element("p", isCheck ? "Reading the data…" : "Working…"), document.createElement("progress"));
  try {
    const { body, controls } = await gather(form, button.formAction.split("/").pop());
    const isPosted = !method || method === "POST";
    const answer = await (isPosted ? post(button.formAction, body) : fetch(button.formAction, { method }));
    if (answer.status === CONFLICT) forgetCheck(form);
    if (!answer.ok) return await showRefusal(form, controls, answer);
    const said = await answer.json();
    output.replaceChildren();
    if (isCheck) showCheck(form, said);
    else if ("showsAnswer" in form.dataset) form.dispatchEvent(new CustomEvent("answered", { detail: { sent: body, said } }));
    else if (said.page === location.pathname && !location.search) location.reload();
    else location.assign(said.page ?? document.body.dataset.top + "/");
  } catch (error) {
    output.replaceChildren(element("p", `The node did not answer (${error.message}). Send it again: nothing is signed twice.`, "bad"));
  } finally {
    form.ariaBusy = null;
  }
});
