// Computes in the browser, from the hash of a member's update, the Merkle root that the ledger recorded.
import { keccak256 } from "./sha3.js";

const place = document.getElementById("check"), form = place.querySelector("form"), answer = place.querySelector("output");
const { federation, chain, contract, round } = place.dataset;
const word = value => BigInt(value).toString(16).padStart(64, "0");
const hash = (prefix, ...words) => "0x" + keccak256(Uint8Array.from((prefix + words.map(word).join("")).match(/../g), pair => parseInt(pair, 16)));

async function told(path) {
  const found = await fetch(federation + path);
  if (!found.ok) throw new Error((await found.json()).detail);
  return found.json();
}

async function rootFrom(node) {
  const [{ update: { opening } }, { siblings }] = await Promise.all([
    told(`/rounds/${round}/updates/${node}`), told(`/proofs/inclusion?round=${round}&node=${node}`)]);
  const leaf = hash("004c463143", chain, contract, round, node, opening.base_model, opening.update_hash, opening.n_samples, opening.schema_hash, opening.salt);
  return siblings.reduce((below, sibling, level) => node >> level & 1 ? hash("01", sibling, below) : hash("01", below, sibling), leaf);
}

form.addEventListener("submit", async event => {
  event.preventDefault();
  const name = form.node.selectedOptions[0].text;
  answer.className = "";
  answer.textContent = "computing";
  try {
    const found = await rootFrom(form.node.value), same = found === place.dataset.root;
    answer.className = same ? "good" : "bad";
    answer.textContent = same
      ? `Yes. Your browser has computed the same root from ${name}'s update. So ${name} had fixed this update before any update was shown, and nobody has exchanged it since.`
      : `No. From ${name}'s update your browser computed ${found}. This server shows something else than the ledger recorded: ask the page of another member.`;
  } catch (error) { answer.textContent = `This cannot be computed now: ${error.message}`; }
});
form.hidden = false;
