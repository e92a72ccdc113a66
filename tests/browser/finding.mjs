// Finding streams, categories and types.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { ADMIN, fill, fresh, http, stream, write } from "./visit.mjs";

const table = (v, title) => v.page.getByRole("region", { name: title, exact: true });
const names = (v) => v.page.locator(".streams a.stream").allTextContents();

/** Wait until these streams are shown, and no others. */
function shows(v, wanted) {
  return v.page.waitForFunction((text) => [...document.querySelectorAll(".streams a.stream")].map((a) => a.textContent).join() === text, wanted.join());
}

export const finding = {
  // It comes first, while the store has none.
  async "a store without streams says how to write the first event"(v) {
    await v.go();
    await v.page.getByRole("heading", { name: "No streams yet" }).waitFor();
    const command = await v.page.locator(".command pre").textContent();
    const [, where] = /curl -L (\S+)/.exec(command);
    assert.equal((await fetch(where)).status, 404);
    await v.shot("welcome");
    await write(decodeURIComponent(where.split("/").pop()), ["order-placed", `{"total": 19.90}`]);
    await v.page.getByRole("link", { name: "order-42" }).waitFor();
  },

  async "the streams that were written to last come first"(v) {
    const category = fresh("recent").replace("-", ""), old = `${category}-old`, young = `${category}-young`;
    await fill(old, 2);
    await fill(young, 1);
    await fill(old, 1);
    await v.enter();
    await v.go("#/streams");
    await v.page.getByRole("row", { name: new RegExp(`^${old} 3 `) }).waitFor();
    const found = await names(v);
    assert.ok(found.indexOf(old) < found.indexOf(young), "the newest first");
    assert.ok(!found.some((name) => name.startsWith("$")), "without those of the server");
    await v.shot("streams");
    await v.page.getByLabel("System streams").check();
    await v.page.getByRole("link", { name: "$users" }).waitFor();
    await v.page.getByLabel("System streams").uncheck();
    await v.page.getByRole("link", { name: old }).click();
    await v.page.getByRole("heading", { name: old }).waitFor();
  },

  async "streams are found by the beginning of their names"(v) {
    const word = fresh("typed").replace("-", "");
    for (const tail of ["b", "a", "c"]) await fill(word + tail, 1);
    await v.go("#/streams");
    await v.page.getByLabel("Name starts with").fill(word);
    await shows(v, ["a", "b", "c"].map((tail) => word + tail));
    await v.page.getByLabel("Sort order").selectOption("Recently written");
    await shows(v, ["c", "a", "b"].map((tail) => word + tail));
    await v.page.getByRole("link", { name: `${word}a` }).click();
    await v.page.getByRole("heading", { name: `${word}a` }).waitFor();
    await v.page.goBack();
    await shows(v, ["c", "a", "b"].map((tail) => word + tail));
    await v.page.getByLabel("Name starts with").fill(`${word}-none`);
    await v.sees("No stream name starts with");
    await v.page.getByRole("link", { name: "Create this stream" }).click();
    assert.equal(await v.page.getByLabel("Stream", { exact: true }).inputValue(), `${word}-none`);
  },

  async "a long list goes on when it is asked to"(v) {
    const word = fresh("many").replace("-", "");
    const append = Array.from({ length: 120 }, (_, n) => ({ stream: `${word}${String(n).padStart(3, "0")}`, events: [{ eventId: randomUUID(), eventType: "t", data: {} }] }));
    const answer = await http("POST", "/streams", { type: "application/json", body: JSON.stringify({ append }) });
    assert.equal(answer.status, 201);
    await v.go(`#/?prefix=${word}`);
    for (const last of ["049", "099", "119"]) {
      await v.page.getByRole("link", { name: word + last }).waitFor();
      if (last !== "119") await v.page.getByRole("button", { name: "Show more" }).click();
    }
    assert.equal(new Set(await names(v)).size, 120);
    assert.equal(await v.page.getByRole("button", { name: "Show more" }).isVisible(), false);
  },

  async "the field in the bar suggests streams, categories and types"(v) {
    const word = fresh("guess").replace("-", "");
    await write(`${word}-1`, [`${word}ed`, "{}"]);
    await v.go();
    await v.page.locator("#content h1").waitFor();
    const field = v.page.getByRole("combobox", { name: "Stream, category or type" });
    await field.fill(word);
    await v.page.getByRole("option", { name: `${word}ed type · 1` }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("search");
    await field.press("ArrowDown");
    assert.equal(await v.page.locator("#suggestions [aria-selected=true]").textContent(), `${word}category · 1 event`);
    await field.press("Enter");
    await v.page.getByRole("heading", { name: `$ce-${word}` }).waitFor();
    await field.fill(word);
    await v.page.getByRole("option", { name: `${word}-1` }).click();
    await v.page.getByRole("heading", { name: `${word}-1` }).waitFor();
    await field.fill(word);
    await v.page.getByRole("option").first().waitFor();
    await field.press("Escape");
    assert.equal(await v.page.getByRole("listbox").isVisible(), false);
    await field.fill(`${word}ed`);
    await field.press("Enter");
    await v.page.getByRole("heading", { name: `$et-${word}ed` }).waitFor();
    await field.fill(`${word}-unknown`);
    await v.page.getByText("No stream, category or type starts with this.").waitFor();
    await field.press("Enter");
    await v.sees("No event that you can read has this ID");
  },

  async "categories and types are counted"(v) {
    const word = fresh("sort").replace("-", "");
    for (const n of [1, 2]) await write(`${word}-${n}`, [`${word}ed`, "{}"], [`${word}ed`, "{}"], [`${word}ing`, "{}"]);
    await v.go("#/categories");
    await table(v, "Categories").getByRole("row", { name: new RegExp(`^${word} 2 6 `) }).waitFor();
    const types = table(v, "Types");
    await types.getByRole("row", { name: new RegExp(`^${word}ed 4 `) }).waitFor();
    await types.getByRole("button", { name: "Name" }).click();
    const found = await types.locator("a.stream").allTextContents();
    assert.deepEqual(found, [...found].sort((a, b) => a.localeCompare(b)));
    await v.page.getByRole("row", { name: /^\$by_category .* running$/ }).waitFor();
    await v.shot("categories");
    await table(v, "Categories").getByRole("row", { name: word }).getByRole("link", { name: "2", exact: true }).click();
    await shows(v, [`${word}-2`, `${word}-1`]);
  },

  async "who has not signed in finds what everybody may read"(v) {
    const word = fresh("shut").replace("-", "");
    await fill(`${word}-open`, 1);
    await fill(`${word}-closed`, 1);
    await http("POST", stream(`${word}-closed`, "metadata"), { type: "application/json", body: `{"$acl": {"$r": "$admins"}}`, headers: { "ES-EventId": randomUUID() } });
    await v.go(`#/?prefix=${word}`);
    await shows(v, [`${word}-open`]);
    await v.enter(ADMIN);
    await v.go(`#/?prefix=${word}`);
    await shows(v, [`${word}-closed`, `${word}-open`]);
  },
};
