// What the scenarios of a browser work with: a node, and a page that nobody has
// used yet.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import axe from "axe-core";

export const [program, base, folder] = process.argv.slice(2);
export const WEB = `${base}/web/`;
export const ADMIN = { login: "admin", password: "changeit" };
export const MARKUP = `<img src=x onerror="alert(1)">&amp;"'`;
export const TIMEOUT_MS = 15000;

const basic = ({ login, password }) => "Basic " + Buffer.from(`${login}:${password}`).toString("base64");

export async function http(method, path, { who, type, body, headers = {} } = {}) {
  const all = { ...headers };
  if (who) all.Authorization = basic(who);
  if (type) all["Content-Type"] = type;
  return fetch(base + path, { method, headers: all, body, redirect: "manual" });
}

export const stream = (name, ...rest) => ["/streams", encodeURIComponent(name), ...rest].join("/");

export async function write(name, ...events) {
  const body = `[${events.map(([type, data]) => `{"eventId":"${randomUUID()}","eventType":${JSON.stringify(type)},"data":${data}}`).join(",")}]`;
  const answer = await http("POST", stream(name), { type: "application/vnd.eventstore.events+json", body });
  assert.equal(answer.status, 201, await answer.text());
}

/** One event, from values instead of texts.  Returns its ID. */
export async function writeEvent(name, data, metadata) {
  const eventId = randomUUID(), body = JSON.stringify([{ eventId, eventType: "placed", data, metadata }]);
  const answer = await http("POST", stream(name), { type: "application/vnd.eventstore.events+json", body });
  assert.equal(answer.status, 201, await answer.text());
  return eventId;
}

export async function fill(name, count) {
  await write(name, ...Array.from({ length: count }, (_, n) => ["counted", `{"n":${n}}`]));
}

export const fresh = (word) => `${word}-${randomUUID().slice(0, 8)}`;

/** Wait until an asynchronous condition holds, for what no locator can wait for. */
export async function until(holds, what) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!(await holds())) {
    assert.ok(Date.now() < deadline, `not within ${TIMEOUT_MS} ms: ${what}`);
    await sleep(100);
  }
}

/** Answer with what the node says, changed. */
export async function change(v, url, how) {
  await v.page.route(url, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: how(await response.text()) });
  });
}

export const inJson = (how) => (text) => {
  const document = JSON.parse(text);
  how(document);
  return JSON.stringify(document);
};

// What a scenario works with: a page that nobody has used yet.
export class Visit {
  constructor(page) {
    this.page = page;
    this.faults = [];
    page.on("pageerror", (error) => this.faults.push(`error: ${error.message}`));
    page.on("dialog", (dialog) => {
      this.faults.push(`a dialog: ${dialog.message()}`);
      dialog.dismiss();
    });
    page.on("console", (message) => {
      // A refused request is reported too, which is no fault of the page.
      if (message.type() === "error" && !/Failed to load resource/.test(message.text())) this.faults.push(`console: ${message.text()}`);
    });
    page.on("request", (request) => {
      if (!request.url().startsWith(`${base}/`)) this.faults.push(`a request elsewhere: ${request.url()}`);
    });
  }

  go(hash = "#/") {
    return this.page.goto(WEB + hash);
  }

  // The UI keeps showing a page until the next one has loaded.
  async turnTo(hash) {
    const heading = this.page.locator("#content h1"), shown = await heading.elementHandle();
    await this.go(hash);
    await shown.waitForElementState("hidden");
    await heading.waitFor();
  }

  async signIn({ login, password } = ADMIN) {
    await this.go("#/sign-in");
    await this.page.getByLabel("Login").fill(login);
    await this.page.getByLabel("Password").fill(password);
    await this.page.getByRole("button", { name: "Sign in" }).click();
  }

  async enter(who = ADMIN) {
    await this.signIn(who);
    await this.page.locator("#who").getByText(who.login, { exact: true }).waitFor();
  }

  // By the bar: the first page has links of the same names.
  open(name) {
    return this.page.getByRole("navigation", { name: "Main" }).getByRole("link", { name }).click();
  }

  sees(text) {
    return this.page.locator("#content").getByText(text).first().waitFor();
  }

  // Of how new events come to the stream that is shown.
  says(state) {
    return this.page.getByRole("status").getByText(state, { exact: true }).waitFor();
  }

  // The page's clock is the test's.
  async pollsFor(name) {
    await this.page.clock.fastForward("00:03");
    await this.says("polling");
    await fill(name, 1);
    await this.page.clock.fastForward("00:02");
    await this.page.getByRole("link", { name: "1", exact: true }).waitFor();
  }

  shot(name) {
    return this.page.screenshot({ path: `${folder}/${name}.png` });
  }

  // What axe-core finds: by all of its rules, or by one.
  async hindrances(rule) {
    if (!(await this.page.evaluate(() => "axe" in window))) await this.page.evaluate(axe.source);
    return this.page.evaluate(async (only) => {
      const { violations } = await window.axe.run(document, { resultTypes: ["violations"], ...(only && { runOnly: [only] }) });
      return violations.map((v) => `${v.id}: ${v.nodes.map((n) => n.html).join(" ").slice(0, 300)}`);
    }, rule);
  }

  // Text that is too faint to read, in light and in dark.  axe-core passes over text of
  // its background's very colour, which is the worst case.
  async unreadable() {
    const found = [];
    for (const colorScheme of ["dark", "light"]) {
      await this.page.emulateMedia({ colorScheme });
      found.push(...(await this.hindrances("color-contrast")), ...(await this.page.evaluate(async () => {
        const { incomplete } = await window.axe.run("button, .button", { runOnly: ["color-contrast"] });
        return incomplete.flatMap((rule) => rule.nodes).filter((node) => node.any[0]?.data?.messageKey === "equalRatio").map((node) => node.html);
      })));
    }
    return found;
  }

  // Whether the browser would ask before it closes the tab.
  warnsOnClose() {
    return this.page.evaluate(() => !window.dispatchEvent(new Event("beforeunload", { cancelable: true })));
  }

  numbers() {
    return this.page.locator(".events tbody .number").allTextContents();
  }
}
