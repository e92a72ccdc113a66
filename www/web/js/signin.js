import { rename } from "./address.js";
import { signIn } from "./api.js";
import { field, fill, h } from "./dom.js";
import { finishFlow, listProviders, startFlow } from "./oauth.js";

function goBack() {
  const back = sessionStorage.getItem("rill.return") ?? "#/";
  sessionStorage.removeItem("rill.return");
  location.hash = back;
}

/** @param {{ main: HTMLElement, query: URLSearchParams }} view */
export async function signInView({ main, query }) {
  document.title = "Sign in · Rill";
  const login = h("input", { name: "login", autocomplete: "username", required: true, autocapitalize: "none", spellcheck: "false", autofocus: true });
  const password = h("input", { name: "password", type: "password", autocomplete: "current-password", required: true });
  const fault = h("p", { class: "fault", role: "alert" });
  const report = (/** @type {Error} */ error) => fill(fault, error.message);
  if (query.has("state")) {
    rename("#/sign-in"); // so that the code leaves the history
    await finishFlow(query).then(goBack, report);
  }
  const { passwords, providers } = await listProviders();
  const buttons = providers.map((provider) =>
    h("button", { type: "button", class: "primary", onclick: () => startFlow(provider).catch(report) }, `Continue with ${provider.name}`));
  const form = h("form", { class: "card narrow", onsubmit: submit },
    h("h1", null, "Sign in"),
    h("p", { class: "dim" }, providers.length === 0 && passwords ? "Use your account on this Rill store. " : null, "You stay signed in until you close this node's last tab."),
    buttons.map((button) => h("p", null, button)),
    passwords ? [field("Login", login), field("Password", password)] : null, fault,
    passwords ? h("div", { class: "actions" }, h("button", { class: buttons.length > 0 ? null : "primary" }, "Sign in")) : null);
  if (!passwords && providers.length === 0) fill(fault, "This node accepts only tokens, and none of its issuers has a client_id for the web UI.");
  fill(main, form);

  async function submit(event) {
    event.preventDefault();
    fill(fault);
    try {
      await signIn(login.value, password.value);
    } catch (error) {
      fill(fault, error.status === 401 ? "The login or password is incorrect, or the account is disabled." : error.message);
      password.select();
      return;
    }
    goBack();
  }
}
