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

document.addEventListener("change", ({ target }) => {
  const entry = target.closest("[data-entry]");
  if (entry) showFieldsOf(entry);
});
document.addEventListener("input", ({ target }) => {
  if (target.matches("[data-another]")) offerAnotherCode(target);
});
for (const entry of document.querySelectorAll("[data-entry]")) showFieldsOf(entry);
