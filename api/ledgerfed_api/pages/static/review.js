// Shows what a check has found, and keeps its hash for the signature until anything that was checked is changed.
import { element, ownValues } from "./own-values.js";

export { element };
const FOLDED_LINES = 6; // a longer list under one heading, such as the settings, opens on a click

function facts(pairs, className) {
  const list = element("dl", "", className);
  for (const [term, parts] of pairs) {
    list.append(element("dt", term, "free"));
    list.appendChild(element("dd")).append(...parts);
  }
  return list;
}

// An indented note belongs under the note before it.
function grouped(notes) {
  const groups = [];
  for (const { text, decisive } of notes) {
    if (text.startsWith(" ") && groups.length) groups.at(-1).lines.push(text.trim());
    else groups.push({ heading: text, decisive, lines: [] });
  }
  return groups;
}

function noteList(groups) {
  const list = element("ul");
  for (const { heading, lines } of groups) {
    const item = list.appendChild(element("li", lines.length ? "" : heading));
    if (!lines.length) continue;
    const details = item.appendChild(element("details")), inner = element("ul");
    details.open = lines.length <= FOLDED_LINES;
    inner.append(...lines.map(line => element("li", line)));
    details.append(element("summary", heading), inner);
  }
  return list;
}

// The notes that could change the decision, and then the others under one fold.
function noteParts(notes) {
  const groups = grouped(notes), parts = [];
  const decisive = groups.filter(group => group.decisive), others = groups.filter(group => !group.decisive);
  if (decisive.length) parts.push(Object.assign(noteList(decisive), { id: "decisive", ariaLabel: "Before you sign" }));
  if (!others.length) return parts;
  const fold = Object.assign(element("details"), { id: "other-notes" });
  fold.append(element("summary", `${others.length} ${decisive.length ? "more " : ""}note${others.length > 1 ? "s" : ""}`), noteList(others));
  return [...parts, fold];
}

// Columns without a row in the mapping follow in the same table; a form without a mapping gets such a table.
function addValues(form, counts) {
  let table = form.querySelector("#mapping");
  if (!table) {
    table = form.querySelector("#findings").appendChild(Object.assign(element("table", "", "stacked"), { id: "mapping" }));
    const titles = ["The study reads", "Your column", "Your values, as the study reads them"];
    table.createTHead().insertRow().append(...titles.map(title => Object.assign(element("th", title), { scope: "col" })));
  }
  const body = table.appendChild(element("tbody", "", "counted"));
  for (const count of counts) {
    const name = Object.assign(element("th", count.label || count.name, "free"), { scope: "row" }), values = element("td", "", "whole");
    const isFurther = !["statistics", "outcomes"].includes(count.table);
    const about = [isFurther && `in ${count.table}`, count.unit].filter(Boolean).join("; ");
    if (about) name.append(" ", element("small", about));
    values.dataset.counted = `${count.table}/${count.name}`;
    values.append(...ownValues(count));
    body.insertRow().append(name, element("td", count.heading || count.name, "whole free"), values);
  }
}

function verdict(check) {
  if (!check.fits) return element("p", check.problem, "bad");
  const doubted = check.columns.filter(count => count.doubt).map(count => count.name);
  if (doubted.length) return element("p", `The data fit, but check the values of ${doubted.join(", ")} before you sign.`, "wait");
  return element("p", "The data fit. Compare your values with what the study asks for, and then sign.", "good");
}

export function showCheck(form, check) {
  const findings = form.querySelector("#findings");
  const counts = new Map(check.columns.map(count => [`${count.table}/${count.name}`, count]));
  for (const cell of form.querySelectorAll("[data-counts]")) {
    const count = counts.get(cell.dataset.counts);
    cell.replaceChildren(...(count ? ownValues(count, cell.dataset) : [element("small", "not counted")]));
    if (count?.outside) cell.parentElement.querySelector("[data-outside]")?.removeAttribute("hidden");
    counts.delete(cell.dataset.counts);
  }
  form.querySelector("output").append(verdict(check));
  if (check.plain_brief.length) { // a draft's five lines follow from the data, and a proposal's gain the site's labels
    const [brief, full] = [check.short_brief, check.plain_brief].map(lines => facts(lines.map(line => [line.question, [line.answer]]), "facts brief"));
    brief.id = "brief";
    brief.classList.toggle("weakened", check.weakened.length > 0);
    const fold = Object.assign(element("details"), { id: "in-full", open: document.getElementById("in-full")?.open });
    fold.append(element("summary", "In full, with each column and analysis"), full);
    (document.getElementById("five-lines") ?? form.querySelector("#in-brief")).replaceChildren(brief, fold);
  }
  if (counts.size) addValues(form, counts.values());
  findings.append(...noteParts(check.plain_notes));
  form.elements.checked.value = check.checked;
  form.querySelector("[data-after-check]").disabled = !check.fits;
  form.querySelector("#in-brief:not(:empty)")?.scrollIntoView({ block: "center" }); // it stands above the button
}

export function forgetCheck(form) {
  if (!form.elements.checked) return;
  form.elements.checked.value = "";
  form.querySelector("[data-after-check]").disabled = true;
  for (const part of form.querySelectorAll("#in-brief, #findings, output")) part.replaceChildren();
  form.querySelector("#mapping .counted")?.remove();
  for (const cell of form.querySelectorAll("[data-counts]")) cell.replaceChildren(element("small", "not checked yet"));
}

// The codebook says how another column would be read, so the node makes that part of the row anew.
async function showReading(choice) {
  const row = choice.closest("tr"), reading = row.querySelector("[data-reading]"), column = choice.value;
  reading.replaceChildren();
  if (!column) return;
  const address = new URL(location);
  address.searchParams.set("row", row.dataset.place);
  address.searchParams.set("column", column);
  choice.setCustomValidity("Wait until this column's codes are shown.");
  try {
    const answer = await fetch(address, { headers: { Accept: "text/html" } });
    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html").querySelector(`#${row.id} [data-reading]`);
    if (choice.value !== column) return; // a later choice has its own request
    if (!fresh) throw new Error("the study may have moved on, or your session has ended");
    reading.replaceChildren(...fresh.childNodes);
  } catch (error) {
    choice.value = "";
    reading.append(element("small", `This column could not be looked up: ${error.message}. Choose it again.`, "bad"));
  }
  choice.setCustomValidity("");
}

// A refusal stays in sight while it is being corrected; a check that has passed no longer holds.
function onEdit({ target }) {
  if (target.form?.elements.checked?.value && !target.closest("[data-only]")) forgetCheck(target.form);
}
document.addEventListener("input", onEdit);
document.addEventListener("change", event => {
  if (event.target.tagName === "SELECT") onEdit(event);
  if (event.target.matches("[data-column]")) showReading(event.target);
  for (const part of event.target.form?.querySelectorAll("[data-if-chosen]") ?? []) { // only a chosen column's levels or range are sent
    part.hidden = event.target.form.elements[part.dataset.ifChosen].value !== part.dataset.columnName;
  }
});

// What a custodian has chosen outlasts a visit to the codebook. A level that has another name there is asked again.
const KEPT = `choices ${location.pathname}`;
const question = control => `${control.form.elements.data?.value} ${control.name} ${control.closest("label")?.firstElementChild.textContent}`;
const isEdited = control => control.tagName === "SELECT"
  ? control.value !== "" && !control.selectedOptions[0].defaultSelected
  : control.type === "text" && control.value !== control.defaultValue;

document.addEventListener("click", ({ target }) => {
  if (!target.matches?.("[data-keeps-choices]")) return;
  const kept = [...target.closest("form").elements].filter(isEdited);
  sessionStorage.setItem(KEPT, JSON.stringify(kept.map(control => [question(control), control.value])));
});

async function restoreChoices(form) {
  const kept = JSON.parse(sessionStorage.getItem(KEPT) ?? "[]");
  sessionStorage.removeItem(KEPT);
  for (const [asked, value] of kept) { // in the form's order, so a column comes before its codes
    const control = [...form.elements].find(control => control.name && question(control) === asked);
    if (!control) continue;
    control.value = value;
    if (control.matches("[data-column]")) await showReading(control);
  }
}
const signature = document.querySelector("#signature:has([data-keeps-choices])");
if (signature) restoreChoices(signature);
