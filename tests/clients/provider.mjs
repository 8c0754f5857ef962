// An OpenID Connect provider on loopback: node provider.mjs PORT REDIRECT_URI
// Any password does. The account "custodian-1" is in the group "custodians", and so on.
import Provider from "oidc-provider";

const [port, back] = process.argv.slice(2);
const page = "<!doctype html><html lang=en><title>Provider</title><form><input name=account><button>Sign in</button></form>";
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: "ledgerfed", client_secret: "for-tests", redirect_uris: [back] }],
  claims: { profile: ["name"], groups: ["groups"] },
  features: { devInteractions: { enabled: false } }, // its pages load fonts from elsewhere
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, name: sub, groups: [`${sub.split("-")[0]}s`] }) }),
});
provider.use(async (context, next) => {
  if (!context.path.startsWith("/interaction/")) return next();
  const accountId = context.query.account;
  if (!accountId) return Object.assign(context, { type: "html", body: page });
  const grant = new provider.Grant({ accountId, clientId: "ledgerfed" });
  grant.addOIDCScope("openid profile groups");
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  context.redirect(await provider.interactionResult(context.req, context.res, result));
});
provider.listen(Number(port), "127.0.0.1");
