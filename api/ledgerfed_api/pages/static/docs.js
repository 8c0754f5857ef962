// Starts Swagger UI on this server's description, with examples that lead to something in this federation.
const place = document.getElementById("swagger"), known = JSON.parse(place.dataset.known);
const dark = matchMedia("(prefers-color-scheme: dark)");
const shade = () => document.documentElement.classList.toggle("dark-mode", dark.matches);
dark.addEventListener("change", shade);
shade();

// Under a study's path, the description names that path as its server.
const spec = await (await fetch("openapi.json")).json();
for (const operation of Object.values(spec.paths).flatMap(Object.values)) {
  for (const parameter of operation.parameters ?? []) {
    const example = known[parameter.name] ?? parameter.schema.examples?.[0];
    if (parameter.required && example !== undefined) parameter.example = example;
  }
}

// A stream never ends, and Swagger UI shows an answer only when it has ended.
const isStream = (path, method) => "text/event-stream" in (spec.paths[path]?.[method]?.responses[200]?.content ?? {});
const withoutStreams = () => ({
  statePlugins: { spec: { wrapSelectors: { allowTryItOutFor: () => (_, path, method) => !isStream(path, method) } } },
});

// Screen readers cannot reach a link within a button, and the keyboard cannot scroll what takes no focus.
const withoutNestedLinks = ({ React }) => ({ components: { DeepLink: ({ text }) => React.createElement("span", null, text) } });
new MutationObserver(() => {
  for (const part of place.querySelectorAll("pre.microlight:not([tabindex])")) part.tabIndex = 0;
  for (const field of place.querySelectorAll(":is(select, textarea):not([aria-label])")) field.ariaLabel = field.closest("[data-param-name]")?.dataset.paramName ?? "Request body";
}).observe(place, { childList: true, subtree: true });

SwaggerUIBundle({ domNode: place, spec, plugins: [withoutStreams, withoutNestedLinks], validatorUrl: null, syntaxHighlight: false, deepLinking: true, defaultModelsExpandDepth: 0 });
