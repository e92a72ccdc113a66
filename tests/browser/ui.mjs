// Uses the web UI of a node in a real browser, as a person would.
//
//   node ui.mjs CHROMIUM BASE FOLDER
//
// Each line of the input names a scenario, and is answered with a line of JSON:
// the fault, or null when it went well.  Screenshots go to FOLDER.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";
import { auditing } from "./auditing.mjs";
import { computing } from "./computing.mjs";
import { erasing } from "./erasing.mjs";
import { finding } from "./finding.mjs";
import { inspecting } from "./inspecting.mjs";
import { overseeing } from "./overseeing.mjs";
import { permitting } from "./permitting.mjs";
import { searching } from "./searching.mjs";
import { telling } from "./telling.mjs";
import { sharing } from "./sharing.mjs";
import { staying } from "./staying.mjs";
import { steering } from "./steering.mjs";
import { tagging } from "./tagging.mjs";
import { tending } from "./tending.mjs";
import { watching } from "./watching.mjs";
import { ADMIN, MARKUP, TIMEOUT_MS, Visit, WEB, base, fill, fresh, http, program, stream, write } from "./visit.mjs";

const scenarios = {
  async "the root leads to the UI"(v) {
    await v.page.goto(base);
    await v.page.getByRole("heading", { name: "Overview" }).waitFor();
    assert.equal(v.page.url(), `${WEB}index.html`);
  },

  async "a wrong password is answered by the page, not by the browser"(v) {
    await v.signIn({ login: "admin", password: "wrong" });
    await v.page.getByText("The login or password is incorrect").waitFor();
    assert.equal(await v.page.getByLabel("Password").isVisible(), true);
    const plain = await http("GET", "/streams/%24all");
    assert.equal(plain.headers.get("www-authenticate"), 'Basic realm="ES"');
  },

  async "signing in leads back to where it was asked for, and out again"(v) {
    await v.go("#/streams/%24all?system=yes");
    await v.page.getByRole("heading", { name: "Please sign in" }).waitFor();
    await v.page.locator("#content").getByRole("link", { name: "Sign in" }).click();
    await v.page.getByLabel("Login").fill(ADMIN.login);
    await v.page.getByLabel("Password").fill(ADMIN.password);
    await v.page.getByRole("button", { name: "Sign in" }).click();
    await v.page.getByRole("heading", { name: "$all" }).waitFor();
    await v.page.getByRole("button", { name: "Sign out" }).click();
    await v.page.getByRole("heading", { name: "Please sign in" }).waitFor();
  },

  async "a stream is read page by page"(v) {
    const name = fresh("pages");
    await fill(name, 105);
    await v.go(`#/streams/${name}`);
    await v.page.getByRole("link", { name: "104", exact: true }).waitFor();
    await v.page.getByRole("link", { name: "Older" }).click();
    await v.page.getByRole("link", { name: "54", exact: true }).waitFor();
    await v.page.getByRole("link", { name: "Older" }).click();
    await v.page.getByRole("link", { name: "0", exact: true }).waitFor();
    assert.deepEqual(await v.numbers(), ["4", "3", "2", "1", "0"]);
    await v.page.getByRole("link", { name: "Newer" }).click();
    await v.page.getByRole("link", { name: "5", exact: true }).waitFor();
    await v.page.getByRole("link", { name: "Newest" }).click();
    await v.page.getByRole("link", { name: "104", exact: true }).waitFor();
    await v.shot("stream");
  },

  async "at the head, events appear as they are written"(v) {
    const name = fresh("live");
    await fill(name, 1);
    await v.go(`#/streams/${name}`);
    await v.says("live");
    const asked = v.page.waitForRequest(() => true, { timeout: 0 }).then(() => "asked", () => "not asked");
    await write(name, ["priced", `{"price": 19.90}`]);
    await v.page.locator(".events").getByText(`{"price": 19.90}`).waitFor();
    await fill(name, 2);
    await v.page.getByRole("link", { name: "3", exact: true }).waitFor();
    assert.deepEqual(await v.numbers(), ["3", "2", "1", "0"]);
    assert.equal(await Promise.race([asked, "one feed brings all"]), "one feed brings all");
  },

  async "all streams are followed"(v) {
    const name = fresh("followed");
    await v.enter();
    await v.go("#/streams/%24all");
    await v.says("live");
    await write(name, ["aimed-at", `"<b>"`]);
    const row = v.page.locator(".events tr", { hasText: name });
    await row.getByText("aimed-at").waitFor();
    await row.getByText(`"<b>"`).waitFor();
  },

  async "a page that does not reach the node says so until it does"(v) {
    const name = fresh("lost"), feeds = /\?after=/;
    await fill(name, 1);
    await v.page.route(feeds, (route) => route.abort());
    const failed = v.page.waitForEvent("requestfailed");
    await v.go(`#/streams/${name}`);
    await failed;
    await v.says("connecting…");
    await fill(name, 1);
    await v.page.unroute(feeds);
    await v.page.getByRole("link", { name: "1", exact: true }).waitFor();
    await v.says("live");
  },

  async "who loses the right is told that the feed has ended"(v) {
    const name = fresh("taken");
    await fill(name, 1);
    await v.go(`#/streams/${name}`);
    await v.says("live");
    await http("POST", stream(name, "metadata"), { type: "application/json", body: `{"$acl": {"$r": "$admins"}}`, headers: { "ES-EventId": randomUUID() } });
    await v.says(/^ended: ./);
  },

  async "a page that nobody sees holds no feed open"(v) {
    const name = fresh("hidden");
    const turn = (hidden) => v.page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, hidden);
    await fill(name, 1);
    await v.go(`#/streams/${name}`);
    await v.says("live");
    const ended = v.page.waitForEvent("requestfailed");
    await turn(true);
    assert.match((await ended).url(), /\?after=0$/);
    await fill(name, 1);
    await turn(false);
    await v.page.getByRole("link", { name: "1", exact: true }).waitFor();
  },

  async "who leaves a stream closes its feed"(v) {
    const name = fresh("left");
    await fill(name, 1);
    await v.go(`#/streams/${name}`);
    await v.says("live");
    const ended = v.page.waitForEvent("requestfailed");
    await v.go("#/append");
    assert.match((await ended).url(), /\?after=0$/);
  },

  async "events come within seconds where answers are kept until they end"(v) {
    const name = fresh("kept");
    await fill(name, 1);
    await v.page.clock.install();
    await v.page.route(/\?after=\d+$/, () => {});
    const held = v.page.waitForRequest(/\?after=0$/);
    await v.go(`#/streams/${name}`);
    await held;
    await v.page.clock.fastForward("00:05");
    await v.pollsFor(name);
  },

  async "events come within seconds where a feed is answered 503"(v) {
    const name = fresh("busy");
    await fill(name, 1);
    await v.page.clock.install();
    await v.page.route(/\?after=\d+$/, (route) => route.fulfill({ status: 503 }));
    const refused = v.page.waitForResponse(/\?after=0$/);
    await v.go(`#/streams/${name}`);
    await refused;
    await v.pollsFor(name);
  },

  async "administrators are warned of the first password until it is changed"(v) {
    const ada = { login: fresh("ada"), password: "pass phrase" }, asked = /\/admin\/default-password$/;
    const account = { loginName: ada.login, fullName: "Ada", groups: ["$admins"], password: ada.password };
    await http("POST", "/users/", { who: ADMIN, type: "application/json", body: JSON.stringify(account) });
    const warning = v.page.getByText("still has the default password");
    await v.go();
    await v.sees("Only what is public is shown");
    assert.equal(await warning.count(), 0, "only those who have signed in are told");
    await v.enter(ada);
    await warning.waitFor();
    await v.shot("warned");
    await v.page.getByRole("link", { name: "Change it" }).click();
    await v.page.getByLabel("New password").fill("no longer");
    await v.page.getByRole("button", { name: "Set password" }).click();
    await v.page.getByText("Set the password of").waitFor();
    const answer = v.page.waitForResponse(asked);
    await v.go();
    assert.deepEqual(await (await answer).json(), { isInUse: false });
    await v.page.locator(".verdict").waitFor();
    assert.equal(await warning.count(), 0);
    await http("POST", "/users/admin/command/reset-password", { who: ada, type: "application/json", body: JSON.stringify({ newPassword: ADMIN.password }) });
  },

  async "an event is shown pretty and raw, its numbers as they were sent"(v) {
    const name = fresh("numbers"), data = `{"price":0.10,"big":12345678901234567890}`;
    await write(name, ["priced", data]);
    await v.go(`#/streams/${name}`);
    await v.page.getByRole("link", { name: "0", exact: true }).click();
    await v.page.getByRole("heading", { name: "Data", exact: true }).waitFor();
    assert.equal(await v.page.locator("pre").first().textContent(), `{\n  "price": 0.10,\n  "big": 12345678901234567890\n}`);
    await v.shot("event");
    await v.page.getByRole("button", { name: "Raw" }).first().click();
    assert.equal(await v.page.locator("pre").first().textContent(), data);
    const nested = `{"a":[],"b":[{},[[]],"x,\\"]",{"k,":null}]}`;
    await write(name, ["nested", nested]);
    await v.go(`#/streams/${name}/1`);
    await v.page.getByRole("heading", { name: "nested" }).waitFor();
    assert.equal(await v.page.locator("pre").first().textContent(), JSON.stringify(JSON.parse(nested), null, 2));
  },

  async "link events are followed"(v) {
    const name = fresh("target"), links = fresh("links");
    await write(name, ["aimed-at", `{"here":true}`]);
    const answer = await http("POST", stream(links), { type: "application/octet-stream", body: `0@${name}`, headers: { "ES-EventType": "$>", "ES-EventId": randomUUID() } });
    assert.equal(answer.status, 201);
    await v.go(`#/streams/${links}`);
    await v.page.locator(".events").getByText("aimed-at").waitFor();
    await v.page.locator(".events").getByRole("link", { name }).first().click();
    await v.page.getByRole("heading", { name }).waitFor();
  },

  async "an event is appended by the form"(v) {
    const name = fresh("appended");
    await v.go("#/append");
    await v.page.getByLabel("Stream", { exact: true }).fill(name);
    await v.page.getByLabel("Event type").fill("greeted");
    await v.page.getByLabel("Data (JSON)").fill("{broken");
    await v.page.getByRole("button", { name: "Append" }).click();
    await v.page.getByText("Data is not valid JSON").waitFor();
    await v.page.getByLabel("Data (JSON)").fill(`{"hello": "world", "n": 1.50}`);
    assert.equal(await v.warnsOnClose(), true);
    await v.shot("append");
    await v.page.getByRole("button", { name: "Append" }).click();
    await v.page.locator(".events").getByText("greeted").waitFor();
    const stored = await http("GET", stream(name, 0), { headers: { Accept: "application/json" } });
    assert.equal(await stored.text(), `{"hello": "world", "n": 1.50}`);
  },

  async "a wrong expected version is explained"(v) {
    const name = fresh("raced");
    await fill(name, 3);
    await v.go(`#/append/${name}`);
    await v.page.getByLabel("Event type").fill("late");
    await v.page.getByLabel("Data (JSON)").fill("{}");
    await v.page.getByLabel("Expected version").fill("0");
    await v.page.getByRole("button", { name: "Append" }).click();
    await v.page.getByText("last event number is 2").waitFor();
  },

  async "rights and limits are edited, and what is the user's own stays"(v) {
    const name = fresh("guarded");
    await fill(name, 3);
    await http("POST", stream(name, "metadata"), { type: "application/json", body: `{"mine": {"a": [1]}}`, headers: { "ES-EventId": randomUUID() } });
    await v.enter();
    await v.go(`#/streams/${name}/metadata`);
    await v.page.getByLabel("Maximum count").fill("2");
    await v.page.getByLabel("Override who can read", { exact: true }).check();
    await v.page.getByLabel("Who can read", { exact: true }).fill("ada, staff");
    await v.page.getByText("How permissions work").click();
    await v.shot("metadata");
    await v.page.getByRole("button", { name: "Save", exact: true }).click();
    await v.page.getByText("Saved the metadata.").waitFor();
    assert.equal((await http("GET", stream(name))).status, 401, "anybody may not read it any more");
    const document = await (await http("GET", stream(name, "metadata"), { who: ADMIN, headers: { Accept: "application/json" } })).json();
    assert.deepEqual(document, { mine: { a: [1] }, $maxCount: 2, $acl: { $r: ["ada", "staff"] } });
  },

  async "a stream is deleted after a question"(v) {
    const name = fresh("doomed");
    await fill(name, 1);
    await v.go(`#/streams/${name}`);
    await v.page.getByText("Delete…").click();
    await v.page.getByRole("button", { name: "Delete", exact: true }).click();
    await v.page.getByRole("button", { name: "Cancel" }).click();
    assert.equal((await http("GET", stream(name))).status, 200, "nothing happened");
    await v.page.getByText("Delete…").click();
    await v.page.getByRole("button", { name: "Delete permanently" }).click();
    await v.page.locator("dialog").getByRole("button", { name: "Delete permanently" }).click();
    await v.page.getByText(`Deleted ${name}.`).waitFor();
    assert.equal((await http("GET", stream(name))).status, 410);
  },

  async "a corrected name leaves an account's groups alone"(v) {
    const login = fresh("bea"), groups = ["two words", "staff"];
    const send = (method, path, document) => http(method, path, { who: ADMIN, type: "application/json", body: JSON.stringify(document) });
    await send("POST", "/users/", { loginName: login, fullName: "Bae", groups: ["staff"], password: "pass word 1" });
    await v.enter();
    await v.go(`#/users/edit/${login}`);
    await v.page.getByLabel("Full name").fill("Bea");
    await send("PUT", `/users/${login}`, { groups });
    await v.page.getByRole("button", { name: "Save" }).click();
    await v.page.getByText("Saved.").waitFor();
    const { data } = await (await http("GET", `/users/${login}`, { who: ADMIN })).json();
    assert.deepEqual([data.fullName, data.groups], ["Bea", groups]);
  },

  async "an account is made, used, disabled and deleted"(v) {
    const login = fresh("ada"), password = "pass word 1";
    const knows = async (secret) => (await http("GET", "/ping", { who: { login, password: secret } })).status === 200;
    await v.enter();
    await v.page.getByRole("link", { name: "Users" }).click();
    await v.page.getByRole("link", { name: "New user" }).click();
    await v.page.getByLabel("Login").fill(login);
    await v.page.getByLabel("Full name").fill("Ada <b>Lovelace</b>");
    await v.page.getByLabel("Groups").fill("staff, readers");
    await v.page.getByLabel("Password").fill(password);
    await v.page.getByRole("button", { name: "Create" }).click();
    await v.page.getByRole("link", { name: login }).waitFor();
    assert.ok(await knows(password));
    await v.shot("users");
    await v.page.getByRole("link", { name: login }).click();
    await v.page.getByLabel("Full name").fill("Countess");
    await v.page.getByRole("button", { name: "Save" }).click();
    await v.page.getByText("Saved.").waitFor();
    await v.page.getByLabel("New password").fill("second one");
    await v.page.getByRole("button", { name: "Set password" }).click();
    await v.page.getByText("Set the password of").waitFor();
    assert.ok(!(await knows(password)) && (await knows("second one")));
    await v.page.getByRole("button", { name: "Disable" }).click();
    await v.page.getByRole("button", { name: "Enable" }).waitFor();
    assert.ok(!(await knows("second one")), "disabled");
    await v.page.getByRole("button", { name: "Enable" }).click();
    await v.page.getByRole("button", { name: "Disable" }).waitFor();
    assert.ok(await knows("second one"), "enabled again");
    await v.page.getByRole("button", { name: "Delete" }).click();
    await v.page.locator("dialog").getByRole("button", { name: "Delete the account" }).click();
    await v.page.locator("#content").getByRole("link", { name: "admin", exact: true }).waitFor();
    assert.equal(await v.page.locator("#content").getByRole("link", { name: login }).count(), 0);
    assert.ok(!(await knows("second one")), "deleted");
  },

  async "somebody changes a password of their own and stays signed in"(v) {
    const login = fresh("bob");
    const made = await http("POST", "/users/", { who: ADMIN, type: "application/json", body: JSON.stringify({ loginName: login, fullName: "Bob", groups: [], password: "first" }) });
    assert.equal(made.status, 201);
    await v.enter({ login, password: "first" });
    await v.page.locator("#who").getByRole("link", { name: login }).click();
    await v.page.getByLabel("Current password").fill("first");
    await v.page.getByLabel("New password").fill("second");
    await v.page.getByRole("button", { name: "Change password" }).click();
    await v.page.getByText("Changed your password.").waitFor();
    await v.page.reload();
    await v.page.getByRole("heading", { name: login }).waitFor();
    assert.equal(await v.page.getByRole("link", { name: "Users" }).isVisible(), false, "for administrators");
  },

  async "the node tells its role and how fast it goes"(v) {
    await v.enter();
    await v.open("Node");
    await v.page.locator(".facts").getByText("master").waitFor();
    await v.page.locator("table").getByText("master").waitFor();
    await fill(fresh("rate"), 20);
    for (const title of ["Requests", "Appends", "Events written", "Append latency"]) {
      const chart = v.page.getByRole("figure", { name: new RegExp(`^${title} `) });
      await chart.locator(".peak", { hasText: /peak [0-9.]+/ }).waitFor();
      assert.match(await chart.locator("polyline").first().getAttribute("points"), /\d/);
    }
    await v.shot("node");
  },

  async "a backup is begun and told of"(v) {
    await v.enter();
    await v.go("#/node");
    await v.page.getByText("None yet.").waitFor();
    await v.page.getByRole("button", { name: "Back up now" }).click();
    await v.page.getByText(", full, ").waitFor();
    await v.page.getByRole("button", { name: "Back up now" }).click();
    await v.page.getByText(", incremental, ").waitFor();
    await v.page.getByRole("button", { name: "Full backup" }).click();
    await v.page.getByText(", full, ").waitFor();
    await v.page.setViewportSize({ width: 1180, height: 1080 });
    await v.shot("backup");
  },

  async "scavenging is asked for after a question"(v) {
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("button", { name: "Scavenge…" }).click();
    const asked = v.page.waitForResponse((r) => r.url().endsWith("/admin/scavenge"));
    await v.page.locator("dialog").getByRole("button", { name: "Scavenge" }).click();
    assert.equal((await asked).status(), 200);
  },

  async "names, types and data full of markup are text"(v) {
    const name = `${MARKUP} ${fresh("markup")}`;
    await write(name, [MARKUP, JSON.stringify({ [MARKUP]: `<script>alert(2)</script>${MARKUP}` })]);
    await v.enter();
    await v.go();
    await v.page.getByRole("link", { name }).first().click();
    await v.page.getByRole("heading", { name }).waitFor();
    await v.page.locator(".opener").click();
    await v.page.locator(".events pre").waitFor();
    await v.shot("markup");
    await v.page.getByRole("link", { name: "0", exact: true }).click();
    await v.page.locator("pre").first().waitFor();
    assert.equal(await v.page.locator("#content img, #content script").count(), 0);
    await v.go(`#/streams/${encodeURIComponent(name)}/metadata`);
    await v.page.getByLabel("Document").waitFor();
    assert.equal(await v.page.locator("#content img, #content script").count(), 0);
  },

  async "everything fits a narrow screen"(v) {
    const name = fresh("narrow");
    await write(name, ["a-rather-long-event-type-of-somebody", JSON.stringify({ text: "x".repeat(300) })]);
    await v.enter();
    await v.page.getByRole("heading", { name: "Overview" }).waitFor();
    await v.page.setViewportSize({ width: 360, height: 740 });
    for (const hash of ["#/streams", "#/", "#/categories", "#/groups", "#/groups/new", "#/projections", "#/projections/new", "#/projection/%24by_category", `#/streams/${name}`, `#/streams/${name}/0`, `#/streams/${name}/metadata`, "#/append", "#/users", "#/node"]) {
      await v.turnTo(hash);
      const beyond = await v.page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert.ok(beyond <= 0, `${hash} is ${beyond} pixels too wide`);
    }
    await v.go(`#/streams/${name}`);
    await v.page.locator(".events .number").first().waitFor();
    await v.shot("narrow");
    const height = async (selector) => (await v.page.locator(selector).boundingBox()).height;
    assert.ok(await height(".bar") < 2 * await height("#go"), "the bar is one line");
    await v.page.getByRole("button", { name: "Menu" }).click();
    await v.page.getByRole("link", { name: "Projections" }).click();
    await v.page.getByRole("heading", { name: "Projections", exact: true }).waitFor();
    assert.equal(await v.page.getByRole("navigation", { name: "Main" }).isVisible(), false, "the menu closes");
    for (const width of [360, 1180, 1400]) {
      await v.page.setViewportSize({ width, height: 740 });
      assert.ok(await v.page.locator("#go-name").evaluate((input) => {
        input.value = input.placeholder;
        return input.scrollWidth <= input.clientWidth;
      }), `the search hint fits at ${width} pixels`);
    }
  },

  async "the keyboard is enough"(v) {
    const name = fresh("typed");
    await fill(name, 1);
    await v.go();
    await v.page.locator("#content h1").waitFor();
    await v.page.keyboard.press("Tab");
    await v.page.keyboard.press("Enter");
    assert.deepEqual(await v.page.evaluate(() => [document.activeElement.id, location.hash]), ["content", "#/"], "the skip link stays on the page");
    await v.page.keyboard.press("/");
    await v.page.keyboard.type(name);
    await v.page.keyboard.press("Enter");
    await v.page.getByRole("heading", { name }).waitFor();
    for (let i = 0; i < 40; i++) {
      await v.page.keyboard.press("Tab");
      if (await v.page.evaluate(() => document.activeElement.textContent === "0")) break;
    }
    await v.page.keyboard.press("Enter");
    await v.page.getByRole("heading", { name: "Data", exact: true }).waitFor();
  },

  async "a dialog closes with Escape and gives the focus back"(v) {
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("button", { name: "Scavenge…" }).focus();
    await v.page.keyboard.press("Enter");
    await v.page.locator("dialog").getByRole("button", { name: "Cancel" }).waitFor();
    assert.equal(await v.page.evaluate(() => document.activeElement.textContent), "Cancel");
    await v.page.keyboard.press("Escape");
    await v.page.locator("dialog").waitFor({ state: "detached" });
    assert.equal(await v.page.evaluate(() => document.activeElement.textContent), "Scavenge…");
    assert.notEqual(await v.page.evaluate(() => getComputedStyle(document.activeElement).outlineStyle), "none", "it shows");
  },

  async "nothing hinders those who cannot see or point"(v) {
    const name = fresh("heard");
    await fill(name, 2);
    await v.enter();
    await v.page.getByRole("heading", { name: "Overview" }).waitFor();
    for (const hash of ["#/streams", "#/", "#/categories", "#/groups", "#/groups/new", "#/projections", "#/projections/new", "#/projection/%24by_category", `#/streams/${name}`, `#/streams/${name}/0`, `#/streams/${name}/metadata`, "#/append", "#/users", "#/users/edit/admin", "#/node", "#/sign-in"]) {
      await v.turnTo(hash);
      assert.deepEqual(await v.hindrances(), [], hash);
      await v.page.emulateMedia({ colorScheme: "dark" });
      assert.deepEqual(await v.hindrances("color-contrast"), [], `${hash}, dark`);
      await v.page.emulateMedia({ colorScheme: "light" });
    }
  },

  async "what is missing or forbidden is explained"(v) {
    await v.go(`#/streams/${fresh("none")}/3`);
    await v.page.getByRole("heading", { name: "Not found" }).waitFor();
    await v.go("#/streams/%24users");
    await v.page.getByRole("heading", { name: "Please sign in" }).waitFor();
    await v.go("#/nonsense/page");
    await v.sees("There is no such page");
  },

  async "a policy keeps scripts and requests of others out"(v) {
    const answer = await fetch(WEB);
    const policy = answer.headers.get("content-security-policy");
    for (const rule of ["default-src 'none'", "script-src 'self'", "connect-src 'self'", "frame-ancestors 'none'"]) assert.ok(policy.includes(rule), rule);
    assert.ok(!policy.includes("unsafe"));
    await v.go();
    await v.page.locator("#content h1").waitFor();
  },
};

const dark = new Set(["a stream is read page by page"]);
const all = { ...finding, ...watching, ...tending, ...permitting, ...staying, ...sharing, ...steering, ...searching, ...telling, ...tagging, ...erasing, ...inspecting, ...overseeing, ...scenarios, ...computing, ...auditing };

async function run(browser, name, scenario) {
  const context = await browser.newContext({ viewport: { width: 1180, height: 780 }, colorScheme: dark.has(name) ? "dark" : "light" });
  context.setDefaultTimeout(TIMEOUT_MS);
  const visit = new Visit(await context.newPage());
  try {
    await scenario(visit);
    assert.deepEqual(visit.faults, []);
    return null;
  } catch (error) {
    await visit.shot(`fault-${name.replace(/\W+/g, "-")}`).catch(() => {});
    return `${error.message}\n${visit.faults.join("\n")}`;
  } finally {
    // Requests that a scenario answers itself may still come.
    await visit.page.unrouteAll({ behavior: "ignoreErrors" });
    await context.close();
  }
}

const browser = await chromium.launch({
  executablePath: program,
  args: ["--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
});
for await (const name of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await run(browser, name, all[name])));
}
await browser.close();
