// Computes in the browser, from the hash of a member's update, the Merkle root that the ledger recorded.
import { keccak256 } from "./sha3.js";

const place = document.getElementById("check"), form = place.querySelector("form"), answer = place.querySelector("output");
const list = document.getElementById("proof");
const { federation, chain, contract, round } = place.dataset;
const word = value => BigInt(value).toString(16).padStart(64, "0");
const hash = (prefix, ...words) => "0x" + keccak256(Uint8Array.from((prefix + words.map(word).join("")).match(/../g), pair => parseInt(pair, 16)));

async function told(path) {
  const found = await fetch(federation + path);
  if (!found.ok) throw new Error((await found.json()).detail);
  return found.json();
}

// Returns the steps from the update's hash to the root, each with its name; the root is the last.
async function proofOf(node) {
  const [{ update: { opening } }, { siblings }] = await Promise.all([
    told(`/rounds/${round}/updates/${node}`), told(`/proofs/inclusion?round=${round}&node=${node}`)]);
  const leaf = hash("004c463143", chain, contract, round, node, opening.base_model, opening.update_hash, opening.n_samples, opening.schema_hash, opening.salt);
  const root = siblings.reduce((below, sibling, level) => node >> level & 1 ? hash("01", sibling, below) : hash("01", below, sibling), leaf);
  const path = siblings.map((sibling, level) => [`Sibling ${level + 1}, on the ${node >> level & 1 ? "left" : "right"}`, sibling]);
  return [["Update hash", opening.update_hash], ["Its leaf", leaf], ...path, ["Computed root", root]];
}

function element(tag, content) {
  const made = document.createElement(tag);
  made.append(content);
  return made;
}

async function check() {
  const { value: node, text: name } = form.node.selectedOptions[0];
  answer.className = "";
  answer.textContent = "computing";
  list.replaceChildren();
  try {
    const steps = await proofOf(node), [, root] = steps.at(-1), same = root === place.dataset.root;
    if (node !== form.node.value) return; // another member was chosen meanwhile
    list.replaceChildren(...steps.flatMap(([what, value]) => [element("dt", what), element("dd", element("code", value))]));
    answer.className = same ? "good" : "bad";
    answer.textContent = same
      ? `Yes. Your browser has computed the same root from ${name}'s update. So ${name} had fixed this update before any update was shown, and nobody has exchanged it since.`
      : `No. From ${name}'s update your browser computed ${root}. This server shows something else than the ledger recorded: ask the page of another member.`;
  } catch (error) {
    if (node === form.node.value) answer.textContent = `This cannot be computed now: ${error.message}`;
  }
}

// An update's hash links to #proof-NODE.
function checkLinked() {
  const linked = [...form.node.options].find(option => location.hash === `#proof-${option.value}`);
  if (!linked) return;
  linked.selected = true;
  check();
}

form.addEventListener("submit", event => { event.preventDefault(); check(); });
form.addEventListener("change", check);
addEventListener("hashchange", checkLinked);
form.hidden = false;
checkLinked();
