// Consumer groups.

import assert from "node:assert/strict";
import { ADMIN, fill, fresh, http } from "./visit.mjs";

const COMPETING = "application/vnd.eventstore.competingatom+json";

/** What a worker is given: a link by its relation, for each message. */
export async function take(stream, group, count) {
  const answer = await http("GET", `/subscriptions/${stream}/${group}/${count}`, { headers: { Accept: COMPETING } });
  assert.equal(answer.status, 200, await answer.clone().text());
  return (await answer.json()).entries.map((e) => Object.fromEntries(e.links.map((l) => [l.relation, new URL(l.uri).pathname])));
}

/** The value of a fact, once it is this one. */
export const says = (v, name, value) => v.page.waitForFunction(([title, text]) =>
  [...document.querySelectorAll(".facts dt")].some((dt) => dt.textContent === title && dt.nextElementSibling.textContent === text), [name, value]);

export const sharing = {
  async "without groups it is said how to make one"(v) {
    await v.go("#/groups");
    await v.page.getByRole("heading", { name: "No groups yet" }).waitFor();
    await v.page.locator(".command").getByText("/subscriptions/%24ce-order/billing").waitFor();
  },

  async "a group is made, watched and changed"(v) {
    const name = fresh("shared");
    await fill(name, 5);
    await v.enter();
    await v.open("Groups");
    await v.page.getByRole("link", { name: "New group" }).click();
    await v.page.getByLabel("Stream", { exact: true }).fill(name);
    await v.page.getByLabel("Name", { exact: true }).fill("billing");
    await v.page.getByLabel("Maximum retries").fill("none");
    await v.page.getByRole("button", { name: "Create" }).click();
    await v.page.locator(".columns > div", { has: v.page.getByLabel("Maximum retries") }).getByText(`"maxRetryCount" must be an integer`).waitFor();
    await v.page.getByLabel("Maximum retries").fill("0");
    // Two messages stay in flight throughout, and a timeout would park them.
    await v.page.getByLabel("Message timeout (ms)").fill("0");
    await v.page.getByRole("button", { name: "Create" }).click();
    await v.page.getByRole("heading", { name: "Group billing" }).waitFor();
    await says(v, "Backlog", "5");
    const [, , bad, good] = await take(name, "billing", 4);
    await says(v, "In flight", "4");
    await http("POST", good.ack);
    await http("POST", bad.nack);
    const parked = v.page.locator("section", { has: v.page.getByRole("heading", { name: "Parked" }) });
    await parked.getByRole("row", { name: /counted 1@.* Reached retry count of 0/ }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("group");
    await parked.getByRole("button", { name: "Replay all" }).click();
    await parked.waitFor({ state: "hidden" });
    await says(v, "Awaiting retry", "1");
    await says(v, "Backlog", "4");
    await v.page.getByLabel("Message timeout (ms)").fill("60000");
    await v.page.getByRole("button", { name: "Save" }).click();
    await v.page.getByText("Saved.").waitFor();
    const { config } = await (await http("GET", `/subscriptions/${name}/billing/info`)).json();
    assert.deepEqual([config.messageTimeoutMilliseconds, config.maxRetryCount, config.bufferSize], [60000, 0, 500]);
    await v.go("#/groups");
    await v.page.getByRole("row", { name: new RegExp(`^billing .*${name} `) }).waitFor();
    await v.shot("groups");
  },

  async "parked messages are read, replayed and discarded one by one"(v) {
    const name = fresh("parked"), group = `/subscriptions/${name}/billing`;
    const button = (label) => v.page.getByRole("button", { name: label, exact: true }), row = (n) => v.page.getByRole("row", { name: `counted ${n}@${name}` });
    await fill(name, 22);
    await http("PUT", group, { who: ADMIN, type: "application/json", body: `{"messageTimeoutMilliseconds": 0}` });
    for (const { nack } of (await take(name, "billing", 22)).reverse()) await http("POST", `${nack}?action=park`);
    await v.enter();
    await v.go(`#/groups/${name}/billing`);
    await row(1).getByRole("button", { name: "counted" }).click();
    await v.sees(`"n": 1`);
    await button(`Replay 0@${name}`).click();
    await row(0).waitFor({ state: "detached" });
    await says(v, "Awaiting retry", "1");
    assert.equal(await v.page.locator(".opened").count(), 1, "what was opened stays open");
    await button("Newer ›").click();
    await button(`Discard 21@${name}`).click();
    await button("Discard the message").click();
    await says(v, "Parked", "20");
    // Somebody else is faster.
    await v.page.route(/parked\/2\/replay$/, (route) => http("DELETE", `${group}/parked/2`, { who: ADMIN }).then(() => route.continue()));
    await button(`Replay 2@${name}`).click();
    await v.page.locator(".notice.fault").waitFor();
    await says(v, "Parked", "19");
    assert.deepEqual(await v.unreadable(), []);
    await button("Discard all…").click();
    await button("Discard all").click();
    await says(v, "Parked", "0");
    assert.equal((await take(name, "billing", 22)).length, 1, "only the one that was replayed is delivered");
  },

  async "a group is deleted after a question"(v) {
    const name = fresh("shared");
    await http("PUT", `/subscriptions/${name}/gone`, { who: ADMIN, type: "application/json", body: "{}" });
    await v.enter();
    await v.go(`#/groups/${name}/gone`);
    await v.page.getByRole("button", { name: "Delete…" }).click();
    await v.page.locator("dialog").getByRole("button", { name: "Delete the group" }).click();
    await v.page.getByText("Deleted gone.").waitFor();
    assert.equal((await http("GET", `/subscriptions/${name}/gone/info`)).status, 404);
  },

  async "who is no administrator sees how a group gets on"(v) {
    const name = fresh("shared");
    await fill(name, 3);
    await http("PUT", `/subscriptions/${name}/seen`, { who: ADMIN, type: "application/json", body: `{"namedConsumerStrategy": "Pinned", "messageTimeoutMilliseconds": 0}` });
    // The others are stuck behind this one, and still count.
    await take(name, "seen", 1);
    await v.go(`#/groups/${name}/seen`);
    await says(v, "Backlog", "3");
    assert.equal(await v.page.getByRole("button", { name: "Delete…" }).count(), 0);
  },
};
