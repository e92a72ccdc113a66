// The node: how it did and does, and what somebody has to see to.

import assert from "node:assert/strict";
import { take } from "./sharing.mjs";
import { ADMIN, MARKUP, change, fill, fresh, http, inJson } from "./visit.mjs";

const concerns = (v) => v.page.locator(".concerns li");

const problem = (kind, severity, more) => ({ kind, severity, summary: `It is ${kind}.`, since: null, advice: "Run `rillctl status`.", ...more });
const hasProblems = (v, problems) => v.page.route(/\/problems$/, (route) => route.fulfill({ json: { problems } }));

const daysAgo = (days) => new Date(Date.now() - days * 86400000).toISOString();

export const tending = {
  async "the settings say where each came from"(v) {
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("link", { name: "Settings" }).click();
    await v.page.getByRole("row", { name: /^backup_days .* 7 default$/ }).waitFor();
    await v.page.getByLabel("Show").selectOption("Without defaults");
    await v.page.getByRole("row", { name: /^backup_log_mb .* 64 --set$/ }).waitFor();
    assert.equal(await v.page.getByRole("row", { name: /^backup_days/ }).count(), 0);
    await v.shot("node-settings");
  },

  async "the audit log's page says that the log is off"(v) {
    await v.enter();
    await v.open("Users");
    await v.page.getByRole("link", { name: "Audit log" }).click();
    await v.sees("The audit log is off on this node");
    await v.sees("Nothing has been recorded.");
    await v.shot("audit-off");
  },

  async "the recent log is text, and can be filtered by level"(v) {
    await change(v, /\/admin\/log/, inJson((d) => d.lines.push({ ...d.lines[0], "@l": "Error", "@mt": MARKUP })));
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("link", { name: "Recent log" }).click();
    const lines = v.page.getByRole("list", { name: "Recent log" }).getByRole("listitem");
    await lines.getByText("Information").first().waitFor();
    await v.shot("node-log");
    await v.page.getByLabel("Lowest level").selectOption("Error");
    assert.equal(await lines.getByText("Information").count(), 0);
    assert.equal(await lines.first().locator("code").textContent(), MARKUP);
  },

  async "what a node did before is drawn at once"(v) {
    await fill(fresh("past"), 1);
    while ((await (await http("GET", "/stats/history")).json()).samples.length < 1) await new Promise((resolve) => setTimeout(resolve, 250));
    // As if 50 requests had come in each of ten steps.
    await change(v, /\/stats\/history/, inJson((d) => {
      const newest = d.samples.at(-1);
      d.samples = Array.from({ length: 11 }, (_, i) => newest.map((value, n) => [value - 300 + 30 * i, 50 * i][n] ?? value));
    }));
    await v.enter();
    await v.go("#/node");
    const requests = v.page.getByRole("figure", { name: /^Requests \d/ });
    await requests.waitFor();
    const points = (await requests.locator("polyline").first().getAttribute("points")).split(" ");
    assert.ok(points.length >= 10, `${points}`);
    assert.match(points[0], /^0\.0,/);
    assert.match((await requests.locator(".axis span").allTextContents()).join(" "), /^\d\d:\d\d( \d\d:\d\d)*$/);
    const chart = requests.getByRole("slider");
    await chart.hover({ position: { x: 40, y: 20 } });
    await chart.getByText(/^1\.7 \/s at \d\d:\d\d:\d\d$/).waitFor();
    await chart.press("Home");
    await chart.press("ArrowRight");
    assert.equal(await chart.getAttribute("aria-valuenow"), "1");
    await v.page.getByLabel("Time range").selectOption("Last 24 hours");
    await v.page.getByRole("figure", { name: /^Store and log \d.* [KM]iB/ }).waitFor();
  },

  async "what needs attention stands on top with what to do"(v) {
    await change(v, /\/admin\/default-password$/, inJson((d) => { d.isInUse = false; }));
    await change(v, /\/gossip$/, inJson((d) => d.members.push({ ...d.members[0], externalHttpPort: 9, isAlive: false, state: "Unknown" },
      { ...d.members[0], externalHttpIp: "::1", externalHttpPort: 8, state: "ReadOnlyReplica" })));
    await change(v, /\/info$/, inJson((d) => { d.state = "slave"; }));
    await hasProblems(v, [problem("set_aside", "warning"), problem("damaged", "critical")]);
    await change(v, /\/admin\/backup$/, inJson((d) => { d.last = null; }));
    await change(v, /\/forward\/1\?/, inJson((d) => { d.entries[0].updated = daysAgo(30); }));
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("heading", { name: "Node", exact: true }).waitFor();
    await concerns(v).getByText("This node has never been backed up.").waitFor();
    const found = await concerns(v).allTextContents();
    assert.equal(found.length, 3);
    assert.deepEqual(found.slice(0, 2), ["It is damaged. Run rillctl status.", "It is set_aside. Run rillctl status."]);
    assert.match(found[2], /rillctl backup .*from cron every hour/);
    await v.page.locator(".facts").getByText("replica").waitFor();
    assert.equal(await v.page.getByRole("row", { name: "read-only replica" }).getByRole("link").getAttribute("href"), "http://[::1]:8/web/#/node");
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("attention");
  },

  async "many problems of one kind are abridged"(v) {
    await hasProblems(v, Array.from({ length: 8 }, (_, i) => problem("projection_faulted", "warning", { name: `totals-${i}` })));
    await v.enter();
    await v.go("#/node");
    await concerns(v).getByText("3 more of this kind.").waitFor();
    assert.equal(await concerns(v).getByRole("link", { name: "totals-4" }).getAttribute("href"), "#/projection/totals-4");
    assert.equal(await concerns(v).getByText("totals-5").count(), 0);
  },

  async "a new store needs no backup yet"(v) {
    assert.equal((await (await http("GET", "/admin/backup", { who: ADMIN })).json()).last, null);
    await change(v, /\/admin\/default-password$/, inJson((d) => { d.isInUse = false; }));
    await change(v, /\/metrics$/, (text) => text.replace(/^rill_disk_free_bytes .*/m, "rill_disk_free_bytes 1e15"));
    await v.enter();
    // Leaving the overview may abort its request, whose response would then never be finished().
    const looked = v.page.waitForEvent("requestfinished", (request) => request.url().includes("/forward/1?"));
    await v.go("#/node");
    await looked;
    await v.page.locator(".facts").getByText("master").waitFor();
    assert.equal(await concerns(v).count(), 0);
  },

  async "a parked message is among the node's problems"(v) {
    const name = fresh("given-up");
    await fill(name, 1);
    await http("PUT", `/subscriptions/${name}/billing`, { who: ADMIN, type: "application/json", body: "{}" });
    const [{ nack }] = await take(name, "billing", 1);
    await http("POST", `${nack}?action=park`, { who: ADMIN });
    await change(v, /\/problems$/, inJson((d) => { d.problems = d.problems.filter(({ stream }) => stream === name); }));
    await v.enter();
    await v.go("#/node");
    await concerns(v).getByText(`rillctl parked replay --all ${name} billing`).waitFor();
    await http("DELETE", `/subscriptions/${name}/billing`, { who: ADMIN }); // sharing.mjs begins without groups
  },

  async "an insecure node asks nobody to sign in"(v) {
    await change(v, /\/info$/, inJson((d) => { d.authentication.type = "insecure"; }));
    await v.go();
    await v.page.getByRole("heading", { name: "Overview" }).waitFor();
    assert.equal(await v.page.locator("#who").textContent(), "Insecure");
    assert.equal(await v.page.getByRole("link", { name: "Sign in" }).count(), 0);
  },

  async "who calls by gRPC is listed, with what is open"(v) {
    const call = () => http("POST", "/event_store.client.gossip.Gossip/Read", { type: "application/grpc", headers: { "Connection-Name": MARKUP } });
    const open = [{ kind: "consumer", group: "billing", stream: "order-1", since: daysAgo(1), sent: 1200, held: 3 }, { kind: "appends", since: daysAgo(1), sent: 7 }];
    await call();
    await change(v, /\/clients$/, inJson((d) => d.forEach((client) => client.open.push(...open))));
    await v.enter();
    await v.go("#/node");
    const row = v.page.getByRole("region", { name: "gRPC and TCP clients" }).getByRole("row").filter({ hasText: MARKUP });
    await row.getByText("consumer of billing on order-1 1,200 sent, 3 in flight").waitFor();
    await row.getByText("appends 7 sent").waitFor();
    const calls = Number(await row.locator(".number").last().textContent());
    await call();
    await row.getByRole("cell", { name: String(calls + 1), exact: true }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.page.setViewportSize({ width: 390, height: 780 });
    assert.equal(await v.page.evaluate(() => document.documentElement.scrollWidth), 390);
    await v.shot("clients");
  },

  async "without gRPC clients it says how to connect one"(v) {
    await change(v, /\/clients$/, () => "[]");
    await v.enter();
    await v.go("#/node");
    await v.sees("To connect one, use this connection string");
    await v.sees(/^kurrentdb:\/\/127\.0\.0\.1:\d+\?tls=false&connectionName=my-app$/);
  },
};
