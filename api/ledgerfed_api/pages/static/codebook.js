// Shows the fields of a codebook's entry that its kind has. What is hidden is not sent, and keeps what was typed.
function show(part, isShown) {
  part.hidden = !isShown;
  for (const control of part.querySelectorAll("input")) control.disabled = Boolean(control.closest("[hidden]"));
}

function showFieldsOf(entry) {
  const kind = entry.querySelector("[data-entry-kind]").value;
  for (const part of entry.querySelectorAll("[data-of-kinds]")) show(part, part.dataset.ofKinds.split(" ").includes(kind));
  for (const code of entry.querySelectorAll(".code")) {
    show(code.querySelector("[data-unless-missing]"), !code.querySelector("[type=checkbox]").checked);
  }
}

// The last field for a missing code is always an empty one.
function offerAnotherCode(field) {
  if (!field.value || field.nextElementSibling?.matches("[data-another]")) return;
  const another = field.cloneNode();
  another.value = "";
  another.name = field.name.replace(/\d+$/, number => Number(number) + 1);
  field.after(another);
}

// The column that is named as the id gets that kind in every table.
const ids = document.querySelector("#ids select");
function markIds() {
  for (const entry of document.querySelectorAll("[data-entry]")) {
    if (ids.value && entry.dataset.entry === JSON.parse(ids.value)) entry.querySelector("[data-entry-kind]").value = "id";
    showFieldsOf(entry);
  }
}

// An entry's kind answers the question for the id, or opens it again.
function followKind(entry, kind) {
  const option = [...ids.options].find(({ value }) => value && JSON.parse(value) === entry.dataset.entry);
  if (option && kind === "id" && ids.selectedIndex < 2) option.selected = true;
  else if (kind !== "id" && option?.selected) ids.value = "";
}

document.addEventListener("change", ({ target }) => {
  const entry = target.closest("[data-entry]");
  if (target === ids) markIds();
  if (entry?.dataset.table === "outcomes" && target.matches("[data-entry-kind]")) followKind(entry, target.value);
  if (entry) showFieldsOf(entry);
});
document.addEventListener("input", ({ target }) => {
  if (target.matches("[data-another]")) offerAnotherCode(target);
});
markIds();
