// Finding events by ID, tag or number, and by a value in their data.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { MARKUP, fill, fresh, http, stream, write, writeEvent } from "./visit.mjs";

const heading = (v, name) => v.page.getByRole("heading", { name }).waitFor();
const press = (v, name) => v.page.getByRole("button", { name, exact: true }).click();

export async function find(v, text) {
  await v.go();
  await v.page.locator("#content h1").waitFor();
  await v.page.locator("#go-name").fill(text);
  await v.page.keyboard.press("Enter");
}

export async function narrow(v, label, text) {
  await v.page.getByLabel(label).fill(text);
  await v.page.getByLabel(label).press("Enter");
}

/** Wait until the events with these numbers are shown, and no others. */
export function shows(v, wanted) {
  return v.page.waitForFunction((text) => [...document.querySelectorAll(".events tbody .number")].map((n) => n.textContent).join() === text, wanted.join());
}

/** A stream of 12,002 events, of which only the first and the last contain the word. */
async function haystack(word) {
  const name = fresh("hay");
  await write(name, ["found", `"${word}"`]);
  for (let i = 0; i < 6; i++) await fill(name, 2000);
  await write(name, ["found", `"${word}"`]);
  return name;
}

export const searching = {
  async "the search box opens an event by its number and stream"(v) {
    const name = fresh("at@sign");
    await fill(name, 9);
    await find(v, `7@${name}`);
    await heading(v, `event 7 in ${name}`);
  },

  async "the search box opens an event by its ID"(v) {
    const name = fresh("known");
    await fill(name, 2);
    await find(v, await writeEvent(name, {}));
    await heading(v, `event 2 in ${name}`);
  },

  async "the search box opens a correlation ID, whether it is a UUID or not"(v) {
    for (const id of [fresh("checkout"), randomUUID()]) {
      await writeEvent(fresh("step"), {}, { $correlationId: id });
      await find(v, id);
      await heading(v, `$bc-${id}`);
    }
  },

  async "the search box opens a tag as an index"(v) {
    const name = fresh("tagged"), tag = `${fresh("course")}:a/b?c`;
    await writeEvent(name, {}, { $tags: [tag] });
    await find(v, tag);
    await heading(v, `Index $tag-${tag}`);
    await v.page.getByRole("link", { name, exact: true }).waitFor();
  },

  async "a UUID that is an event ID and a correlation ID lists both"(v) {
    const name = fresh("first"), id = await writeEvent(name, {});
    await writeEvent(name, {}, { $correlationId: id });
    await find(v, id);
    await v.page.getByRole("link", { name: `0@${name}` }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("id");
    await v.page.getByRole("link", { name: "Events with this correlation ID" }).click();
    await heading(v, `$bc-${id}`);
  },

  async "an unknown ID is reported"(v) {
    await find(v, randomUUID());
    await v.sees("No event that you can read has this ID");
  },

  async "a long search for an ID says how far it has come"(v) {
    const name = fresh("far"), id = await writeEvent(name, {});
    const waiting = [];
    await v.page.route(`**/events/${id}`, (route) => route.fulfill({ json: { events: [], searched: 10, streams: 30, from: 10 } }));
    await v.page.route(`**/events/${id}?from=10`, (route) => route.fulfill({ json: { events: [], searched: 20, streams: 30, from: 20 } }));
    await v.page.route(`**/events/${id}?from=20`, (route) => waiting.push(route));
    await Promise.all([v.page.waitForRequest(/from=20/), find(v, id)]);
    await v.sees("Searched 66% of the store…");
    await waiting[0].fulfill({ json: await (await http("GET", `/events/${id}`)).json() });
    await heading(v, `event 0 in ${name}`);
  },

  async "a feed is narrowed by a text or a value in the data"(v) {
    const name = fresh("valued");
    await write(name, ["t", `{"customer":{"id":17}}`], ["t", `{"total":17}`], ["t", JSON.stringify({ note: `a=b ${MARKUP}` })]);
    await v.go(`#/streams/${name}`);
    for (const [text, numbers] of [["17", [1, 0]], ["/customer/id=17", [0]], ["a=b <img", [2]]]) {
      await narrow(v, "Contains", text);
      await shows(v, numbers);
      assert.equal(await v.page.getByLabel("Contains").inputValue(), text);
    }
  },

  async "a feed is narrowed to the events before a time"(v) {
    const name = fresh("timed");
    await fill(name, 2);
    await v.go(`#/streams/${name}`);
    await narrow(v, "Until", "2001-01-01T00:00");
    await v.sees("No events match these filters.");
    await narrow(v, "Until", "2999-01-01T00:00");
    await shows(v, [1, 0]);
  },

  async "a scan says how far it has come, stops and continues"(v) {
    const name = await haystack("needle"), held = /\/\d+\/backward\//;
    await v.page.route(held, () => {});
    await v.go(`#/streams/${name}?contains=needle`);
    await v.sees(/^Searched 5,\d{3} of 12,002 events…$/);
    await v.shot("scan");
    await press(v, "Stop");
    await v.sees(/^Searched 5,\d{3} of 12,002 events\. Stopped\.$/);
    await shows(v, [12001]);
    assert.deepEqual(await v.hindrances(), []);
    await v.page.unroute(held);
    await press(v, "Continue");
    await v.sees("Searched 12,002 of 12,002 events.");
    await shows(v, [12001, 0]);
    assert.equal(await v.page.getByRole("link", { name: "Older" }).count(), 0);
  },

  async "a scan goes through the empty pages of $all, and forward from the oldest event"(v) {
    const word = fresh("pin"), name = await haystack(word);
    await v.enter();
    await v.go(`#${stream("$all")}?contains=${word}`);
    await v.sees(/^Searched ([\d,]+) of \1 events\.$/);
    await shows(v, [12001, 0]);
    await v.go(`#/streams/${name}/0/forward/50?contains=${word}`);
    await v.sees("Searched 12,002 events.");
    await shows(v, [12001, 0]);
  },
};
