// Shows what a withdrawal has reached in each study, and what it cannot undo.
import { post } from "./forms.js";
import { element } from "./own-values.js";

const REACH = { reached: ["reached", "good"], "not-in": ["not in it", ""], "not-reached": ["not reached", "bad"], "cannot-tell": ["cannot tell", "wait"], failed: ["failed", "bad"] };
const sentence = text => `${text[0].toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;

function aboutStudy({ study, reach, is_waiting, why, remains, notes }) {
  const part = element("section"), heading = part.appendChild(element("h2", `${study} `));
  const [words, tone] = is_waiting ? ["waits for a new model", "wait"] : REACH[reach];
  heading.append(element("span", words, `state ${tone}`));
  const lines = [why, ...remains.map(line => `Cannot be undone: ${line}`), ...notes];
  part.append(...lines.map(line => element("p", sentence(line), "free")));
  return part;
}

const form = document.getElementById("withdrawal");
const button = form.querySelector("button");

// Whoever is withdrawn already needs no question. If the node does not say so, it is asked.
async function isWithdrawn(id) {
  const answer = await post(button.formAction, { id, only_state: true }).catch(() => undefined);
  return Boolean(answer?.ok && (await answer.json()).is_withdrawn);
}

button.addEventListener("click", async event => {
  event.preventDefault();
  if (!form.reportValidity()) return;
  const id = form.elements.id.value.trim();
  const question = await isWithdrawn(id) ? "" : `Withdraw the patient ${id} for good? This cannot be taken back.`;
  if (form.elements.id.value.trim() !== id) return;
  button.dataset.confirm = question;
  form.requestSubmit(button);
});
form.addEventListener("answered", ({ detail: { sent, said } }) => {
  const verdict = `${sent.id} is withdrawn at this site${said.is_complete ? "" : ", but that has not reached every study"}.`;
  form.querySelector("output").append(
    element("p", verdict, `free ${said.is_complete ? "good" : "wait"}`),
    ...said.studies.map(aboutStudy),
    element("p", "Later studies leave the patient out. Ask your IT for a new backup: an earlier one lacks this withdrawal."),
  );
});
