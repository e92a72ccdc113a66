// An event's tags, and the rules that make them.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { ADMIN, MARKUP, fresh, http, stream, writeEvent } from "./visit.mjs";

const field = (v, from) => v.page.locator(".fields li").filter({ has: v.page.getByText(from, { exact: true }) });
const add = (v, from) => field(v, from).getByRole("button", { name: "Add rule" }).click();
const listed = (v, tag) => v.page.getByRole("region", { name: "Tag rules" }).getByRole("row", { name: new RegExp(`^${tag} `) });

async function settle(body) {
  const answer = await http("POST", stream("$settings"), { who: ADMIN, type: "application/json", body, headers: { "ES-EventType": "settled", "ES-EventId": randomUUID() } });
  assert.equal(answer.status, 201);
}

async function settings() {
  return (await http("GET", stream("$settings", "head"), { who: ADMIN, headers: { Accept: "application/octet-stream" } })).text();
}

const rules = async () => JSON.parse(await settings()).$tagRules;

/** An administrator on the page of an event in a new category, with no rules yet. */
async function open(v, data, metadata) {
  const category = fresh("order").replace("-", "");
  await settle("{}");
  await writeEvent(`${category}-1`, data, metadata);
  await v.enter();
  await v.go(`#/streams/${category}-1/0`);
  await v.sees("Tag by a field");
  return category;
}

export const tagging = {
  async "an event's tags are links, and only administrators are offered rules"(v) {
    const name = fresh("labelled"), tag = fresh("x") + MARKUP;
    await writeEvent(name, { n: 1 }, { $tags: [tag] });
    await v.go(`#/streams/${name}/0`);
    await v.page.getByRole("link", { name: tag }).waitFor();
    assert.equal(await v.page.getByText("Tag by a field").count(), 0);
    await v.page.getByRole("link", { name: tag }).click();
    await v.page.getByRole("heading", { name: `$tag-${tag}` }).waitFor();
  },

  async "one click makes a rule from a field, and the event gets its tag"(v) {
    const category = await open(v, { customer: { id: 17 }, items: [{ sku: "a" }, { sku: "b" }] }, { tenantId: "t" });
    for (const [from, tag] of [["/customer/id", "customer:17"], ["/items/*/sku", "sku:b"], ["/tenantId", "tenant:t"]]) {
      await add(v, from);
      await field(v, from).getByText("ready").waitFor();
      await v.page.getByRole("link", { name: tag }).waitFor();
      if (tag !== "customer:17") continue;
      assert.deepEqual(await v.hindrances(), []);
      await v.shot("tags");
    }
    assert.deepEqual(await rules(), [{ tag: "customer", from: "/customer/id", category }, { tag: "sku", from: "/items/*/sku", category },
      { tag: "tenant", from: "/tenantId", category, in: "metadata" }]);
  },

  async "a tag is named after its field"(v) {
    const category = await open(v, { id: 1, paid: true, user_id: 2, courseIds: [3], "a/b:c": 4, nothing: null }, { $correlationId: "c" });
    const offered = await v.page.locator(".fields li").evaluateAll((all) => all.map((li) => [li.querySelector("code").textContent, li.querySelector("input").value]));
    assert.deepEqual(offered, [["/id", category], ["/paid", "paid"], ["/user_id", "user"], ["/courseIds", "course"], ["/a~1b:c", "a/b-c"]]);
  },

  async "a new rule keeps the other settings, also those written meanwhile"(v) {
    const category = await open(v, { city: "Oslo" });
    await v.page.route("**/streams/%24settings", async (route) => {
      await settle(`{"own":12345678901234567890,"$tagRules":[{"tag":"k","from":"/k"}]}`);
      await route.continue();
    }, { times: 1 });
    await add(v, "/city");
    await field(v, "/city").getByText("ready").waitFor();
    assert.equal(await settings(), `{"own":12345678901234567890,"$tagRules":[{"tag":"k","from":"/k"},{"tag":"city","from":"/city","category":"${category}"}]}`);
  },

  async "a rule that someone else has just made is not made twice"(v) {
    const category = await open(v, { city: "Oslo" }), rule = { from: "/city", tag: "city", in: "data", category };
    await v.page.route("**/indexes/tags", (route) => route.fulfill({ json: { end: 1, rules: [] } }));
    await settle(JSON.stringify({ $tagRules: [rule] }));
    await add(v, "/city");
    await v.page.getByText("Added the rule for city.").waitFor();
    assert.deepEqual(await rules(), [rule]);
  },

  async "a rule shows how far it is filled"(v) {
    await open(v, { city: "Oslo" });
    const rule = { tag: "city", from: "/city", in: "data", position: 50, complete: false };
    await v.page.route("**/indexes/tags", (route) => route.fulfill({ json: { end: 200, rules: [rule] } }));
    await field(v, "/city").getByText("indexing, 25%").waitFor();
    await v.page.getByRole("link", { name: "All rules" }).click();
    await listed(v, "city").getByText("indexing, 25%").waitFor();
    rule.complete = true;
    await listed(v, "city").getByText("ready").waitFor();
  },

  async "a rule is removed from the list, and the others stay"(v) {
    const kept = { tag: "kept", from: "/k", category: "order", type: "placed", in: "metadata" };
    await settle(JSON.stringify({ own: 1, $tagRules: [{ tag: "gone", from: "/g" }, kept] }));
    await v.enter();
    await v.go("#/categories");
    await listed(v, "gone").scrollIntoViewIfNeeded();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("rules");
    await listed(v, "gone").getByRole("button", { name: "Remove" }).click();
    await v.page.getByRole("button", { name: "Remove the rule" }).click();
    await listed(v, "gone").waitFor({ state: "detached" });
    assert.deepEqual(JSON.parse(await settings()), { own: 1, $tagRules: [kept] });
  },

  async "the Append form asks before settings without rules replace those with rules"(v) {
    await settle(`{"$tagRules":[{"tag":"k","from":"/k"}]}`);
    await v.enter();
    await v.go("#/append/%24settings");
    await v.page.getByLabel("Event type").fill("settled");
    const append = v.page.getByRole("button", { name: "Append", exact: true });
    await append.click();
    await v.page.getByRole("button", { name: "Cancel" }).click();
    assert.equal((await rules()).length, 1);
    await append.click();
    await v.page.getByRole("button", { name: "Remove the rules" }).click();
    await v.page.getByRole("heading", { name: "$settings" }).waitFor();
    assert.equal(await rules(), undefined);
  },
};
