// Shows what a withdrawal has reached in each study, and what it cannot undo.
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
form.addEventListener("input", ({ target }) => {
  form.querySelector("[data-confirm]").dataset.confirm = `Withdraw the patient ${target.value.trim()} for good? This cannot be taken back.`;
});
form.addEventListener("answered", ({ detail: { sent, said } }) => {
  const verdict = `${sent.id} is withdrawn at this site${said.is_complete ? "" : ", but that has not reached every study"}.`;
  form.querySelector("output").append(
    element("p", verdict, `free ${said.is_complete ? "good" : "wait"}`),
    ...said.studies.map(aboutStudy),
    element("p", "Later studies leave the patient out. Ask your IT for a new backup: an earlier one lacks this withdrawal."),
  );
});
