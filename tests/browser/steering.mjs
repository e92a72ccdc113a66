// Watching a consumer group's deliveries, and steering it.

import assert from "node:assert/strict";
import { says, take } from "./sharing.mjs";
import { ADMIN, MARKUP, fill, fresh, http, write } from "./visit.mjs";

const button = (v, name) => v.page.getByRole("button", { name, exact: true });
const region = (v, name) => v.page.getByRole("region", { name, exact: true });
const info = async (name) => (await http("GET", `/subscriptions/${name}/billing/info`)).json();

/** A new stream of so many events, with a group "billing" whose messages never time out. */
async function withGroup(count, settings = {}) {
  const name = fresh("steered"), body = JSON.stringify({ messageTimeoutMilliseconds: 0, ...settings });
  await fill(name, count);
  assert.equal((await http("PUT", `/subscriptions/${name}/billing`, { who: ADMIN, type: "application/json", body })).status, 201);
  return name;
}

async function manage(v, name) {
  await v.enter();
  await v.go(`#/groups/${name}/billing`);
}

async function move(v, target, label, value) {
  await v.page.getByLabel("Move to").selectOption(target);
  if (label) await v.page.getByLabel(label, { exact: true }).fill(value);
  await button(v, "Move…").click();
  await button(v, "Move the group").click();
}

/** The node's answer, as it would be with gRPC consumers. */
const amend = (v, path, change) => v.page.route(path, async (route) => route.fulfill({ json: change(await (await route.fetch()).json()) }));

const CONNECTION = { protocol: "grpc", from: "127.0.0.1:40112", username: "ada", connectionName: MARKUP, since: "2026-01-31T08:00:00Z",
  inFlightMessages: 3, availableSlots: 7, averageItemsPerSecond: 24, totalItemsProcessed: 900 };
const connect = (v) => amend(v, /\/billing\/info$/, (group) => ({ ...group, connections: [CONNECTION] }));

/** An hour at 24 messages a second, in which the backlog falls from 720. */
const remember = (v) => amend(v, /\/billing\/history$/, (history) =>
  ({ ...history, samples: Array.from({ length: 361 }, (_, i) => [1798351200 + 10 * i, 240 * i, 722 - 2 * i]) }));

export const steering = {
  async "a group's charts begin with its history"(v) {
    await remember(v);
    await v.go(`#/groups/${await withGroup(2)}/billing`);
    await v.page.getByRole("figure", { name: "Backlog 2 messages peak 720" }).waitFor();
    await v.page.getByRole("figure", { name: "Delivered 24 /s" }).waitFor();
  },

  async "a group's page works without its history"(v) {
    await v.page.route(/\/billing\/history$/, (route) => route.fulfill({ status: 503, body: "The agent is not responding." }));
    await v.go(`#/groups/${await withGroup(2)}/billing`);
    await v.sees("The agent is not responding.");
    await says(v, "Backlog", "2");
  },

  async "a group's consumers are listed, with their names as text"(v) {
    await connect(v);
    await v.go(`#/groups/${await withGroup(1)}/billing`);
    await region(v, "Consumers").waitFor();
    assert.deepEqual((await region(v, "Consumers").getByRole("cell").allTextContents()).slice(0, 5), [`${MARKUP} gRPC as ada from 127.0.0.1:40112`, "3", "7", "24", "900"]);
  },

  async "a group's messages in flight are listed page by page"(v) {
    const name = await withGroup(21), list = region(v, "Messages in flight");
    await write(name, [MARKUP, "{}"]);
    await take(name, "billing", 22);
    await v.go(`#/groups/${name}/billing`);
    await list.getByRole("row", { name: `19@${name} counted HTTP` }).locator("time").waitFor();
    await button(v, "Newer ›").click();
    await list.getByRole("row", { name: `21@${name}` }).getByText(MARKUP).waitFor();
    assert.equal(await list.getByRole("link").count(), 2);
  },

  async "messages in flight are released together: those that are selected, or all"(v) {
    const name = await withGroup(130, { maxRetryCount: 0 }), select = (n) => v.page.getByLabel(`Select ${n}@${name}`, { exact: true });
    for (const count of [100, 30]) await take(name, "billing", count);
    await manage(v, name);
    for (const n of [1, 2, 4]) await select(n).check();
    await select(2).uncheck();
    await v.sees("2 selected");
    assert.deepEqual([await v.hindrances(), await v.unreadable()], [[], []]);
    await region(v, "Messages in flight").scrollIntoViewIfNeeded();
    await v.shot("release-together");
    await button(v, "Release selected").click();
    await says(v, "Awaiting retry", "2");
    await select(4).waitFor({ state: "detached" });
    await select(2).check();
    await button(v, "Park selected").click();
    await says(v, "Parked", "1");
    await button(v, "Release all").click();
    await v.page.getByText("Released 127 messages").waitFor();
    await says(v, "Awaiting retry", "129");
  },

  async "parked messages are replayed and discarded together"(v) {
    const name = await withGroup(5), card = v.page.locator("section", { has: v.page.getByRole("heading", { name: "Parked messages" }) });
    for (const { nack } of (await take(name, "billing", 5)).reverse()) await http("POST", `${nack}?action=park`);
    await manage(v, name);
    for (const n of [0, 3]) await card.getByLabel(`Select ${n}@${name}`).check();
    await card.scrollIntoViewIfNeeded();
    await v.shot("replay-together");
    await button(v, "Replay selected").click();
    await says(v, "Parked", "3");
    await card.getByLabel(`Select 3@${name}`).waitFor({ state: "detached" });
    assert.deepEqual(await card.getByRole("link").allTextContents(), [1, 2, 4].map((n) => `${n}@${name}`));
    await card.getByLabel("Select this page").check();
    await button(v, "Discard selected…").click();
    await button(v, "Discard them").click();
    await says(v, "Parked", "0");
    assert.equal((await take(name, "billing", 5)).length, 2);
  },

  async "a group's oldest message in flight is named until it is acknowledged"(v) {
    const name = await withGroup(2), [, first] = await take(name, "billing", 2);
    await v.go(`#/groups/${name}/billing`);
    await v.sees(`Oldest: 0@${name}, delivered`);
    await http("POST", first.ack);
    await v.sees(`Oldest: 1@${name}, delivered`);
  },

  async "a group is paused and resumed"(v) {
    const name = await withGroup(1);
    await manage(v, name);
    await button(v, "Pause").click();
    await v.page.getByText("Paused", { exact: true }).waitFor();
    assert.equal((await take(name, "billing", 1)).length, 0);
    await button(v, "Resume").click();
    await button(v, "Pause").waitFor();
    assert.equal((await take(name, "billing", 1)).length, 1);
  },

  async "the list of groups shows consumers and what is paused"(v) {
    const name = await withGroup(5);
    await http("POST", `/subscriptions/${name}/billing/pause`, { who: ADMIN });
    await amend(v, /\/subscriptions$/, (groups) => groups.map((group) => ({ ...group, connectionCount: 2 })));
    await v.go("#/groups");
    await v.page.getByRole("row", { name: `billing Paused ${name} 2 5` }).waitFor();
  },

  async "a group is moved to each kind of target"(v) {
    const name = await withGroup(5);
    const lines = await (await http("GET", `/streams/${name}/4/forward/1?format=ndjson`)).text();
    await manage(v, name);
    for (const [backlog, ...target] of [["2", "number", "Event number", "3"], ["5", "start"], ["0", "end"],
      ["1", "position", "Position", String(JSON.parse(lines).position)], ["5", "time", "Time", "2020-01-31T08:00"]]) {
      await move(v, ...target);
      await says(v, "Backlog", backlog);
    }
  },

  async "a group is not moved without confirmation"(v) {
    const name = await withGroup(5);
    await manage(v, name);
    await v.page.getByLabel("Move to").selectOption("end");
    await button(v, "Move…").click();
    await button(v, "Cancel").click();
    await v.page.locator("dialog").waitFor({ state: "detached" });
    assert.equal((await info(name)).unansweredMessageCount, 5);
  },

  async "a group that cannot be moved there says why"(v) {
    await manage(v, await withGroup(5));
    await move(v, "number", "Event number", "99");
    await v.page.getByRole("alert").getByText(/\bend\b/).waitFor();
  },

  async "saving a group's settings does not undo a move"(v) {
    const name = await withGroup(5);
    await manage(v, name);
    await move(v, "number", "Event number", "3");
    await says(v, "Backlog", "2");
    await button(v, "Save").click();
    await v.page.getByText("Saved.").waitFor();
    assert.equal((await info(name)).unansweredMessageCount, 2);
  },

  async "a group is created with back-off and a strategy"(v) {
    const name = fresh("steered");
    await v.enter();
    await v.go(`#/groups/new?stream=${name}`);
    await v.page.getByLabel("Name", { exact: true }).fill("billing");
    await v.page.getByLabel("First retry delay").fill("500");
    await v.page.getByLabel("Longest retry delay").fill("8000");
    await v.page.getByLabel("Strategy").selectOption("PinnedByCorrelation");
    await button(v, "Create").click();
    await v.page.getByRole("heading", { name: "Group billing" }).waitFor();
    const { config } = await info(name);
    assert.deepEqual([config.retryDelayMilliseconds, config.maxRetryDelayMilliseconds, config.namedConsumerStrategy], [500, 8000, "PinnedByCorrelation"]);
  },

  async "a group's back-off and strategy are changed"(v) {
    const name = await withGroup(1, { retryDelayMilliseconds: 500, maxRetryDelayMilliseconds: 8000 });
    await manage(v, name);
    await v.page.getByLabel("First retry delay").fill("0");
    await v.page.getByLabel("Strategy").selectOption("DispatchToSingle");
    await button(v, "Save").click();
    await v.page.getByText("Saved.").waitFor();
    const { config } = await info(name);
    assert.deepEqual([config.retryDelayMilliseconds ?? 0, config.maxRetryDelayMilliseconds, config.namedConsumerStrategy], [0, 8000, "DispatchToSingle"]);
  },

  async "a busy group's page is accessible on wide and narrow screens"(v) {
    const name = await withGroup(5);
    await take(name, "billing", 3);
    await http("POST", `/subscriptions/${name}/billing/pause`, { who: ADMIN });
    await Promise.all([connect(v), remember(v)]);
    await manage(v, name);
    await region(v, "Messages in flight").waitFor();
    for (const width of [1180, 360]) {
      await v.page.setViewportSize({ width, height: 1800 });
      await v.shot(`group-${width}`);
      assert.deepEqual(await v.hindrances(), []);
      assert.ok(await v.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    }
  },
};
