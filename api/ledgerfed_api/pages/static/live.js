// Keeps a page current without a reload. Without JavaScript the page is the same, and stands still.
// The banner is asked for at short intervals; no answer means that the server is gone. The page itself is
// renewed after each event of the ledger, and at intervals that grow with the time that the server needs for it.
import { SIGN_IN, UNAUTHORIZED, askToSignIn } from "./session.js";

const BANNER_MS = 5000, ANSWER_MS = 15000, PAGE_MS = 5000, SLOWEST_MS = 60000, NOT_FOUND = 404;
const main = document.querySelector("main"), banner = document.getElementById("banner");
const gone = document.getElementById("gone"), state = document.getElementById("stream");
const parsed = text => new DOMParser().parseFromString(text, "text/html");

// Changes only what differs, so that focus, scroll positions, open details and zooms stay.
function morph(old, fresh) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    return;
  }
  if (old.matches("form, noscript, [data-still]") || old.isEqualNode(fresh)) return;
  for (const name of old.getAttributeNames()) if (name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  if (!old.matches("[data-chart]")) morphChildren(old, fresh);
}

export function morphChildren(old, fresh) {
  const key = node => node.nodeName + "#" + (node.id ?? "");
  const wanted = [...fresh.childNodes], ids = new Set(wanted.map(key));
  for (const node of [...old.childNodes]) if (!ids.has(key(node))) node.remove();
  let next = old.firstChild;
  for (const node of wanted) {
    let same = next;
    while (same && key(same) !== key(node)) same = node.id || !same.id ? same.nextSibling : null;
    if (!same) { old.insertBefore(node, next); continue; }
    if (same === next) next = next.nextSibling; else old.insertBefore(same, next);
    morph(same, node);
  }
  while (next) { const spare = next; next = next.nextSibling; spare.remove(); }
}

let answered = new Date();
async function watch() {
  try {
    const answer = await fetch(document.body.dataset.banner, { signal: AbortSignal.timeout(ANSWER_MS) });
    if (!answer.ok) throw new Error(`status ${answer.status}`);
    morphChildren(banner, parsed(await answer.text()).body);
    answered = new Date();
    gone.textContent = "";
  } catch (error) {
    const why = error.message.startsWith("status") ? `answers with ${error.message}` : "does not answer";
    const words = `The server of this page ${why}. What you see is from ${answered.toLocaleString()}. The page keeps trying.`;
    if (error.message === `status ${UNAUTHORIZED}`) askToSignIn(gone, "This page keeps what you have typed.");
    else if (gone.textContent !== words) gone.textContent = words;
  }
  banner.parentElement.tabIndex = banner.parentElement.textContent.trim() ? 0 : -1; // long notices scroll; empty ones take no Tab
  state.textContent = gone.textContent ? "connection lost, trying again" : "live";
  document.title = (gone.textContent || banner.querySelector(".alarm") ? "⚠ " : "") + document.title.replace(/^⚠ /, "");
  setTimeout(watch, BANNER_MS);
}

// Once the session has ended, a page stays on the screen only for the sake of a form that somebody has begun.
let hasEntries = false;
for (const kind of ["input", "change", "submit"]) main.addEventListener(kind, event => { hasEntries ||= Boolean(event.target.closest("form[data-json]")); });

let running = false, again = false, timer, shown;
async function renew() {
  if (running || document.hidden) { again = true; return; }
  running = true; again = false;
  clearTimeout(timer);
  const began = performance.now();
  try {
    const answer = await fetch(location.href, { headers: { Accept: "text/html" }, signal: AbortSignal.timeout(SLOWEST_MS) });
    if (new URL(answer.url).pathname === SIGN_IN) {
      if (!hasEntries) return location.replace(answer.url);
      throw new Error("the session has ended");
    }
    if (document.getElementById("draft") && (answer.redirected || answer.status === NOT_FOUND)) return location.reload(); // signed, or discarded
    if (answer.ok && main.hasAttribute("data-problem")) return location.reload(); // it may need other scripts
    const text = await answer.text(), fresh = text !== shown && (answer.ok || main.hasAttribute("data-problem")) && parsed(text).querySelector("main");
    if (fresh) {
      shown = text;
      morphChildren(main, fresh);
      document.dispatchEvent(new Event("renewed"));
    }
  } catch (error) {
    console.info("the page was not renewed:", error.message); // `watch` tells the reader
  } finally { running = false; }
  timer = setTimeout(renew, again ? 500 : Math.min(SLOWEST_MS, Math.max(PAGE_MS, 20 * (performance.now() - began))));
}

// A browser opens six connections to a server, so only a page that is seen holds one.
let stream;
function listen() {
  stream?.close();
  if (document.hidden || !document.body.dataset.events) return;
  stream = new EventSource(document.body.dataset.events);
  stream.addEventListener("ledger", renew);
}

// After Back, a filter says what the page shows, and not what was chosen to leave it.
addEventListener("pageshow", event => {
  if (event.persisted) for (const form of main.querySelectorAll("form[action][autocomplete=off]")) form.reset();
});

// On a phone, the link of this page may lie beyond the end of its row.
for (const link of document.querySelectorAll(".link-row [aria-current]")) {
  const row = link.parentElement;
  row.scrollLeft = link.offsetLeft - row.offsetLeft - (row.clientWidth - link.offsetWidth) / 2;
}

watch();
if (!main.hasAttribute("data-still")) {
  listen();
  timer = setTimeout(renew, PAGE_MS);
  document.addEventListener("visibilitychange", () => { listen(); renew(); });
}
