// Signs in with the secret in a link's fragment, or with a key, and signs out.
const top = document.body.dataset.top;

async function send(request, next, failure) {
  try {
    const answer = await fetch(top + "/sign-in", { ...request, headers: { "Content-Type": "application/json" } });
    if (!answer.ok) throw new Error((await answer.json()).detail);
    location.replace(next);
  } catch (error) {
    document.getElementById("gone").textContent = `${failure}: ${error.message}.`;
  }
}

const signIn = (secret, failure) => send({ method: "POST", body: JSON.stringify({ secret }) }, document.body.dataset.next, failure);

function followLink() {
  const secret = location.hash.slice(1);
  if (!secret) return;
  history.replaceState(null, "", location.pathname);
  signIn(secret, "The link did not sign you in");
}

if (document.getElementById("sign-in")) {
  followLink();
  addEventListener("hashchange", followLink); // a link that is pasted over this page loads nothing
}
document.getElementById("key")?.addEventListener("submit", event => {
  event.preventDefault();
  signIn(event.target.elements.secret.value.trim(), "The key did not sign you in");
});
document.getElementById("sign-out")?.addEventListener("click", () => send({ method: "DELETE" }, top + "/sign-in", "You are still signed in"));
