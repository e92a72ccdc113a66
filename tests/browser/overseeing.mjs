// The first page: whether all is well, and the way to what is not.

import assert from "node:assert/strict";
import { take } from "./sharing.mjs";
import { ADMIN, MARKUP, change, fill, fresh, http, inJson } from "./visit.mjs";

const panel = (v, name) => v.page.getByRole("region", { name, exact: true });
const verdict = (v, text) => v.page.locator(".verdict").getByText(text, { exact: true }).waitFor();
const causes = (v) => v.page.getByRole("list", { name: "What holds this group up" });
const hasProblems = (v, problems) => v.page.route(/\/problems$/, (route) => route.fulfill({ json: { problems } }));
const diskIsFull = (v, isFull) => change(v, /\/metrics$/, (text) => text.replace(/^(rill_problem\{kind="disk_nearly_full"\}) .*/m, `$1 ${Number(isFull)}`));

/** Without what other scenarios have left, and whatever this machine's disk holds.  Only the groups of this stream are listed. */
async function calm(v, name) {
  await change(v, /\/subscriptions$/, (text) => JSON.stringify(JSON.parse(text).filter((group) => group.eventStreamId === name)));
  await v.page.route(/\/all-non-transient$/, (route) => route.fulfill({ json: { projections: [{ name: "totals", status: "Running" }] } }));
  await diskIsFull(v, false);
  await hasProblems(v, []);
}

/** A group "billing" on a new stream of three events. */
async function withGroup(v, settings) {
  const name = fresh("stuck"), body = JSON.stringify({ messageTimeoutMilliseconds: 0, ...settings });
  await fill(name, 3);
  assert.equal((await http("PUT", `/subscriptions/${name}/billing`, { who: ADMIN, type: "application/json", body })).status, 201);
  await calm(v, name);
  return name;
}

/** From the first page, where the group has this word. */
async function follow(v, word) {
  await panel(v, "Consumer groups").getByText(word, { exact: true }).waitFor();
  await panel(v, "Consumer groups").getByRole("link", { name: "billing" }).click();
}

/** More members, each a changed copy of the node. */
const cluster = (v, own, ...others) => change(v, /\/gossip$/, inJson((d) => {
  d.members = [{ ...d.members[0], ...own }, ...others.map((other, i) => ({ ...d.members[0], externalHttpPort: 8 + i, ...other }))];
}));

export const overseeing = {
  async "the first page of a lone node says that all is well, and counts appends"(v) {
    await calm(v);
    await v.go();
    await verdict(v, "All is well in what you can see.");
    await panel(v, "Members").getByText("A single node").waitFor();
    await fill(fresh("rate"), 1);
    await panel(v, "Activity").getByRole("figure", { name: /^Appends .* peak [\d.]+/ }).waitFor();
    const links = await v.page.locator(".overview h2 a").evaluateAll((all) => all.map((a) => a.hash));
    assert.deepEqual(links, ["#/node", "#/node", "#/node", "#/groups", "#/projections", "#/streams"]);
  },

  async "the first page names a dead member, lag, a full disk and a faulted projection"(v) {
    await calm(v);
    await diskIsFull(v, true);
    await cluster(v, { state: "Slave", lastCommitPosition: 100 }, { state: "Master", lastCommitPosition: 20100 }, { state: "Unknown", isAlive: false, lastCommitPosition: 0 });
    await v.page.route(/\/all-non-transient$/, (route) => route.fulfill({ json: { projections: [{ name: "totals", status: "Faulted (Enabled)", stateReason: MARKUP }] } }));
    await v.go();
    await verdict(v, "Needs attention: members, disk, projections.");
    assert.match((await panel(v, "Members").getByRole("listitem").allTextContents()).join("|"), /:\d+ replicalag 20,000\|127\.0\.0\.1:8 master\|127\.0\.0\.1:9 unreachable$/);
    assert.equal(await panel(v, "Activity").getByRole("link", { name: "the master" }).getAttribute("href"), "http://127.0.0.1:8/web/#/");
    await panel(v, "Projections").getByText(MARKUP).waitFor();
    assert.equal(await panel(v, "Projections").getByRole("link", { name: "totals" }).getAttribute("href"), "#/projection/totals");
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("overview");
  },

  async "the first page does not say that all is well beside a failing connector"(v) {
    await calm(v);
    await hasProblems(v, [{ kind: "connector_failing", severity: "warning", summary: "A connector cannot deliver.", name: "crm",
      since: "2026-01-31T08:00:00Z", cause: MARKUP, advice: "Run `rillctl connectors restart crm`." }]);
    await v.go();
    await verdict(v, "1 problem needs attention.");
    const problem = v.page.locator(".concerns li");
    assert.equal(await problem.locator("q").textContent(), MARKUP);
    assert.equal(await problem.locator("code").textContent(), "rillctl connectors restart crm");
    assert.equal(await problem.getByRole("link").getAttribute("href"), "#/connector/crm");
    assert.deepEqual(await v.hindrances(), []);
  },

  async "the first page does not say that all is well if the problems cannot be read"(v) {
    await calm(v);
    await v.page.route(/\/problems$/, (route) => route.abort());
    await v.go();
    await verdict(v, "1 problem needs attention.");
    await v.sees("The list of problems cannot be read.");
  },

  async "a long job shows its progress and the time left, until it ends"(v) {
    let jobs = 'rill_job_progress_ratio{kind="copy"} 0.425\nrill_job_remaining_seconds{kind="copy"} 170\nrill_job_progress_ratio{kind="verify"} 0\n';
    await change(v, /\/metrics$/, (text) => text + jobs);
    await v.go();
    await panel(v, "In progress").getByText("42%, about 3 min left").waitFor();
    await panel(v, "In progress").getByRole("progressbar", { name: "Verifying" }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("jobs");
    await panel(v, "Disk").getByRole("link", { name: "Disk" }).click();
    await v.page.getByRole("heading", { name: "This node" }).waitFor();
    await panel(v, "In progress").getByText("42%, about 3 min left").waitFor();
    jobs = "";
    await panel(v, "In progress").waitFor({ state: "detached" });
  },

  async "the first page says when there is no master"(v) {
    await calm(v);
    await cluster(v, { state: "Unknown" }, { state: "Unknown" });
    await v.go();
    await verdict(v, "Needs attention: members.");
    await v.sees("There is no master, so appends fail.");
  },

  async "the first page shows the rest to somebody who may not see the statistics"(v) {
    await calm(v);
    await v.page.route(/\/metrics$/, (route) => route.fulfill({ status: 401 }));
    await v.go();
    await verdict(v, "All is well in what you can see.");
    await panel(v, "Disk").getByText("Sign in to see this.").waitFor();
    await panel(v, "Activity").getByRole("figure", { name: "Events written" }).waitFor();
  },

  async "the first page stops saying that all is well when the node is gone"(v) {
    await calm(v);
    await v.page.clock.install();
    await v.go();
    await verdict(v, "All is well in what you can see.");
    await v.page.route("**", (route) => route.abort());
    await v.page.clock.fastForward("00:02");
    await verdict(v, "The node does not answer.");
    assert.equal(await v.page.getByText("A single node").isVisible(), false);
  },

  async "the first page leads to a group that has no consumer, or is paused"(v) {
    const name = await withGroup(v);
    await v.go();
    await follow(v, "No consumer");
    await causes(v).getByText("3 messages are waiting, but no consumer is connected or fetching.").waitFor();
    await http("POST", `/subscriptions/${name}/billing/pause`, { who: ADMIN });
    await v.go();
    await verdict(v, "Worth watching: consumer groups.");
    await follow(v, "Paused");
    await causes(v).getByText("The group is paused").waitFor();
  },

  async "the first page leads to the message that a consumer holds"(v) {
    const name = await withGroup(v);
    await http("GET", `/subscriptions/${name}/billing/1?format=ndjson`, { headers: { "Connection-Name": "printer 1" } });
    await v.page.clock.install({ time: Date.now() + 300000 });
    await v.go();
    await verdict(v, "Needs attention: consumer groups.");
    await follow(v, "Unacknowledged");
    await causes(v).getByText(`Consumer printer 1 has not acknowledged 0@${name}, delivered`).waitFor();
    await causes(v).getByText("The message timeout is 0").waitFor();
  },

  async "an administrator releases a message that a consumer holds, and then parks it"(v) {
    const name = await withGroup(v, { maxRetryCount: 0 });
    const [held] = await take(name, "billing", 1);
    await v.enter();
    await v.go(`#/groups/${name}/billing`);
    await v.page.getByRole("button", { name: "Release", exact: true }).click();
    await v.page.getByText("Released 1 message").waitFor();
    assert.equal((await take(name, "billing", 1))[0].ack, held.ack);
    await v.page.getByRole("button", { name: "Park", exact: true }).click();
    await v.page.getByRole("row").getByText("Parked in the web UI").waitFor();
  },

  async "a group that started after all events says so"(v) {
    await v.go(`#/groups/${await withGroup(v, { startFrom: -1 })}/billing`);
    await causes(v).getByText("The group was created for new events only").waitFor();
  },

  async "the first page leads to the reason of a parked message"(v) {
    const name = await withGroup(v, { maxRetryCount: 0 });
    await http("POST", (await take(name, "billing", 1))[0].nack);
    await v.enter();
    await follow(v, "Parked");
    await causes(v).getByRole("button", { name: "Show parked messages" }).click();
    assert.match(await v.page.evaluate(() => document.activeElement.closest("section").textContent), /Reached retry count of 0/);
  },

  async "the first page names a group that is behind"(v) {
    const name = await withGroup(v);
    await fill(name, 600);
    await http("POST", (await take(name, "billing", 1))[0].ack);
    await change(v, /\/subscriptions$/, (text) => JSON.stringify(JSON.parse(text).filter((g) => g.eventStreamId === name).map((g) => ({ ...g, connectionCount: 1 }))));
    await v.go();
    await panel(v, "Consumer groups").getByRole("listitem").filter({ hasText: "Behind" }).getByText("Backlog 602").waitFor();
  },
};
