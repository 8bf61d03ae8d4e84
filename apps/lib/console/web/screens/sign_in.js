// Covers the page until the user has signed in. The screen behind it then continues where it was.

import { Action } from "../core/action.js";
import { signInWithPassword, signInWithToken } from "../core/api.js";
import { h } from "../core/dom.js";
import { refreshAll } from "../core/resource.js";
import { keep } from "../core/view.js";
import { Form, submitting } from "../widgets/form.js";
import { banner } from "../widgets/parts.js";
import { sentence } from "../widgets/text.js";

export function brand() {
  return [h("img", { src: "icon.svg", alt: "", width: 24, height: 24 }), h("strong", null, "Weir")];
}

/** @param {{methods: string[], hadToken: boolean}} challenge */
export function signInDialog({ methods, hadToken }) {
  const { form, action } = keep("sign in", () => ({ form: new Form({}), action: new Action() }));
  const { user = "", password = "", token = "" } = form.values;
  const hasUsers = methods.includes("password");
  const submit = () => action.run(async () => {
    await (hasUsers ? signInWithPassword(user, password) : signInWithToken(token));
    refreshAll();
  });
  const fields = hasUsers ? [
    h("p.muted", null, "Use your Kafka user. Its ACLs apply here too."),
    form.input("user", "User", { autocomplete: "username", required: true }),
    form.input("password", "Password", { type: "password", autocomplete: "current-password", required: true }),
  ] : [
    h("p.muted", null, "Paste the address that the program printed when it started, or its token."),
    form.input("token", "Token", { class: "secret", required: true }),
  ];
  const show = (/** @type {HTMLDialogElement} */ element) => element.open || element.showModal();
  const onclose = (/** @type {{target: HTMLDialogElement}} */ event) => event.target.showModal();
  return h("dialog.sign-in", { "hook": show, onclose, "aria-label": "Sign in" },
    h("div.brand", null, brand()),
    h("form.card", { onsubmit: submitting(submit) },
      h("h1", null, "Sign in"),
      hadToken && !action.error && banner("info", hasUsers ? "Your session has ended."
        : "The token is no longer valid. A program prints a new one each time it starts."),
      fields,
      action.error && h("div", { role: "alert" }, banner("critical", sentence(action.error.message))),
      h("button.button.primary", { "type": "submit", "aria-disabled": `${action.isBusy}` }, "Sign in")));
}
