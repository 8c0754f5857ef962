// Signs in with the secret in a link's fragment, and signs out.
async function send(request, next, failure) {
  try {
    const answer = await fetch("/sign-in", { ...request, headers: { "Content-Type": "application/json" } });
    if (!answer.ok) throw new Error((await answer.json()).detail);
    location.replace(next);
  } catch (error) {
    document.getElementById("gone").textContent = `${failure}: ${error.message}.`;
  }
}

function signIn() {
  const secret = location.hash.slice(1);
  if (!secret) return;
  history.replaceState(null, "", location.pathname);
  send({ method: "POST", body: JSON.stringify({ secret }) }, "/", "The link did not sign you in");
}

if (document.getElementById("sign-in")) {
  signIn();
  addEventListener("hashchange", signIn); // a link that is pasted over this page loads nothing
}
document.getElementById("sign-out")?.addEventListener("click", () => send({ method: "DELETE" }, "/sign-in", "You are still signed in"));
