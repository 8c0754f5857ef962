// Shows what a check has found, and keeps its hash for the signature until anything that was checked is changed.
export const element = (name, text = "", className = "") => Object.assign(document.createElement(name), { textContent: text, className });
const FOLDED_LINES = 6; // a longer list under one heading, such as the settings, opens on a click

function countsInWords(count) {
  if (!count.rows) return count.problem ?? "";
  return `${count.missing} of ${count.rows} missing` + (count.outside ? `, ${count.outside} not allowed` : "");
}

function facts(pairs, className) {
  const list = element("dl", "", className);
  for (const [term, text] of pairs) list.append(element("dt", term, "free"), element("dd", text));
  return list;
}

// An indented note belongs under the note before it.
function noteList(notes) {
  const groups = [], list = element("ul");
  for (const note of notes) {
    if (note.startsWith(" ") && groups.length) groups.at(-1).lines.push(note.trim());
    else groups.push({ heading: note, lines: [] });
  }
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

export function showCheck(form, check) {
  const findings = form.querySelector("#findings");
  const counts = new Map(check.columns.map(count => [`${count.table}/${count.name}`, count]));
  for (const cell of form.querySelectorAll("[data-counts]")) {
    const count = counts.get(cell.dataset.counts);
    cell.replaceChildren(element("small", count ? countsInWords(count) : "not counted", count?.problem ? "bad" : ""));
    counts.delete(cell.dataset.counts);
  }
  form.querySelector("output").append(element("p", check.problem ?? "The data fit. Read what follows, and then sign.", check.fits ? "good" : "bad"));
  if (check.brief.length && !document.getElementById("brief")) { // a draft's five lines follow from the data
    const brief = facts(check.brief.map(line => [line.question, line.answer]), "facts brief");
    brief.id = "brief";
    brief.classList.toggle("weakened", check.weakened.length > 0);
    findings.append(brief);
  }
  if (counts.size) findings.append(element("h3", "Your values"), facts([...counts.values()].map(count => [count.name, countsInWords(count)]), "facts brief"));
  if (check.notes.length) findings.append(element("h3", "Notes"), noteList(check.notes));
  form.elements.checked.value = check.checked;
  form.querySelector("[data-after-check]").disabled = !check.fits;
}

export function forgetCheck(form) {
  if (!form.elements.checked) return;
  form.elements.checked.value = "";
  form.querySelector("[data-after-check]").disabled = true;
  for (const part of form.querySelectorAll("#findings, output")) part.replaceChildren();
  for (const cell of form.querySelectorAll("[data-counts]")) cell.replaceChildren(element("small", "not checked yet"));
}

function showSettingsOfIT() {
  for (const part of document.querySelectorAll("[data-of-column]")) {
    part.hidden = part.dataset.ofColumn !== part.closest("[data-row]").querySelector("select").value;
  }
}

// A refusal stays in sight while it is being corrected; a check that has passed no longer holds.
function onEdit({ target }) {
  showSettingsOfIT();
  if (target.form?.elements.checked?.value && !target.closest("[data-only]")) forgetCheck(target.form);
}
document.addEventListener("input", onEdit);
document.addEventListener("change", event => { if (event.target.tagName === "SELECT") onEdit(event); });
