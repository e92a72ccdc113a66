// Erasing events, and the purge.

import assert from "node:assert/strict";
import { ADMIN, MARKUP, fill, fresh, http, stream, writeEvent } from "./visit.mjs";

const press = (v, name) => v.page.locator("dialog").getByRole("button", { name, exact: true }).click();
const begin = (v) => v.page.getByRole("button", { name: "Erase…" }).click();
const stored = async (name, number) => (await http("GET", stream(name, number), { who: ADMIN, headers: { Accept: "application/octet-stream" } })).text();
const purge = async () => (await http("GET", "/admin/purge", { who: ADMIN })).json();

export const erasing = {
  async "an event is erased after a question, and shown as erased"(v) {
    const name = fresh("erased");
    await fill(name, 2);
    await v.enter();
    await v.go(`#/streams/${name}/0`);
    await begin(v);
    await press(v, "Cancel");
    assert.equal(await stored(name, 0), '{"n":0}');
    await begin(v);
    await v.page.getByRole("heading", { name: `Erase event 0 of ${name}?` }).waitFor();
    await v.page.getByLabel("Reason").fill(`for ${name}`);
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("erase");
    await press(v, "Erase 1 event");
    await press(v, "Later");
    await v.sees("The data and metadata of this event were erased.");
    assert.deepEqual([await stored(name, 0), await stored(name, 1)], ["", '{"n":1}']);
    assert.equal(JSON.parse(await stored("$erasures", "head")).reason, `for ${name}`);
  },

  async "a stream is erased, and a purge is offered"(v) {
    const name = fresh("erased"), before = await purge();
    await fill(name, 3);
    await v.enter();
    await v.go(`#/streams/${name}`);
    await begin(v);
    await press(v, "Erase 3 events");
    await press(v, "Purge now");
    await v.page.getByText("The purge has started.").waitFor();
    assert.notEqual((await purge()).requested, before.requested);
    await v.page.locator(".events .data").getByText("erased").nth(2).waitFor();
    await begin(v);
    await v.page.getByText("Everything is erased already.").waitFor();
  },

  async "a tag's events are erased in all streams"(v) {
    const names = [fresh("erased"), fresh("erased")], tag = fresh("x") + MARKUP;
    for (const name of names) await writeEvent(name, { n: 1 }, { $tags: [tag] });
    await v.enter();
    await v.go(`#/streams/${encodeURIComponent(`$tag-${tag}`)}`);
    await begin(v);
    await v.page.getByText("2 events in 2 streams").waitFor();
    await press(v, "Erase 2 events");
    await press(v, "Later");
    for (const name of names) assert.equal(await stored(name, 0), "");
  },

  async "fields are erased after a preview, which names what stays"(v) {
    const name = fresh("erased"), dialog = v.page.locator("dialog");
    await writeEvent(name, { total: 5, address: MARKUP, note: `to ${MARKUP}` });
    await writeEvent(name, { total: 7 });
    await v.enter();
    await v.go(`#/streams/${name}`);
    await begin(v);
    await press(v, "Erase only some fields…");
    await v.page.getByLabel("Fields of the data").fill("/address");
    await v.page.getByLabel("Replace them with").fill("gone");
    assert.deepEqual(await v.hindrances(), []);
    await press(v, "Preview");
    await dialog.getByText("a string needs its quotes").waitFor();
    await v.shot("erase-which-fields");
    await v.page.getByLabel("Replace them with").fill("12345678901234567");
    await press(v, "Preview");
    for (const text of ['"address":12345678901234567', "its data has no /address", "in its data at /note"]) await dialog.getByText(text).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("erase-fields");
    await press(v, "Erase fields of 1 event");
    await press(v, "Later");
    assert.equal(await stored(name, 0), `{"total":5,"address":12345678901234567,"note":${JSON.stringify(`to ${MARKUP}`)}}`);
    await v.go(`#/streams/${name}/0`);
    await v.sees("Some of its fields");
  },

  async "the question names projections and copies"(v) {
    const name = fresh("copied");
    await fill(name, 1);
    await v.enter();
    await v.page.route("**/admin/erase", (route) => route.fulfill({ json: { events: 1, bytes: 7, streams: 1, alreadyErased: 0,
      projections: [MARKUP], copies: [{ stream: "report-1", number: 4, projection: "reports" }], parked: [], moreCopies: true } }));
    await v.go(`#/streams/${name}`);
    await begin(v);
    for (const text of [MARKUP, "4@report-1 by reports", "not listed here"]) await v.page.locator("dialog").getByText(text).waitFor();
    await v.shot("erase-copies");
  },

  async "only administrators are offered to erase, and not system streams"(v) {
    const name = fresh("kept"), offers = async (hash, title) => {
      await v.go(hash);
      await v.page.locator("h1").getByText(title).waitFor();
      return v.page.getByRole("button", { name: "Erase…" }).count();
    };
    await fill(name, 1);
    assert.deepEqual([await offers(`#/streams/${name}`, name), await offers(`#/streams/${name}/0`, "counted")], [0, 0]);
    await v.enter();
    assert.deepEqual([await offers("#/streams/%24users", "$users"), await offers("#/streams/%24ce-kept", "$ce-kept"), await offers(`#/streams/${name}`, name)], [0, 0, 1]);
  },

  async "a purge is started on the node's page, which shows how it gets on"(v) {
    const panel = v.page.getByRole("group", { name: "Purge" }), before = await purge();
    await v.enter();
    await v.go("#/node");
    await panel.getByRole("button", { name: "Purge…" }).click();
    await press(v, "Purge");
    await v.page.getByText("The purge has started.").waitFor();
    const { requested } = await purge();
    assert.notEqual(requested, before.requested);
    await panel.locator(`time[datetime="${requested}"]`).waitFor();
    await panel.getByText("complete", { exact: true }).waitFor();

    const nodes = ["complete", "purging", "away"].map((state, n) => ({ url: `https://rill-${n}.events.example.org:2113`, state }));
    await v.page.route("**/admin/purge", (route) => route.fulfill({ json: { requested, isComplete: false, nodes } }));
    await panel.getByText("not complete yet").waitFor();
    assert.deepEqual(await panel.locator("li").allTextContents(), nodes.map(({ url, state }) => `${state}${url}`));
    await panel.scrollIntoViewIfNeeded();
    await v.shot("purge");
  },

  async "stores that are set aside are named, and removed only after a question"(v) {
    const panel = v.page.getByRole("group", { name: "Purge" }), posted = [];
    const nodes = [{ url: "http://rill-1:2113", state: "set-aside", setAside: ["20260131T080000Z", MARKUP], moreSetAside: 2 }];
    const listed = `http://rill-1:2113: 20260131T080000Z, ${MARKUP}, 2 more`;
    await v.page.route("**/admin/purge*", (route) => {
      if (route.request().method() === "POST") posted.push(new URL(route.request().url()).search);
      return route.fulfill({ json: { requested: null, isComplete: false, nodes } });
    });
    await v.enter();
    await v.go("#/node");
    await panel.getByText(listed).waitFor();
    await panel.scrollIntoViewIfNeeded();
    await v.shot("set-aside");
    for (const answer of ["Cancel", "Purge and remove"]) {
      await panel.getByRole("button", { name: "Purge and remove these stores…" }).click();
      await v.page.locator("dialog").getByText(listed).waitFor();
      await press(v, answer);
    }
    await v.page.getByText("The purge has started.").waitFor();
    assert.deepEqual(posted, ["?removeSetAside=true"]);
  },
};
