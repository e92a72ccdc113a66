// What the lists of events hide and mark, and an event's time, position and bytes.

import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { take } from "./sharing.mjs";
import { ADMIN, fill, fresh, http, stream, write } from "./visit.mjs";

const ALL = `#${stream("$all")}`;
const rows = (v, text) => v.page.locator(".events tbody tr", { hasText: text });
const card = (v, name) => v.page.locator("section", { has: v.page.getByRole("heading", { name, exact: true }) });

async function writeLines(name, lines) {
  const body = lines.map((line) => JSON.stringify({ eventId: randomUUID(), eventType: "scanned", ...line })).join("\n");
  const answer = await http("POST", stream(name), { who: ADMIN, type: "application/x-ndjson", body });
  assert.equal(answer.status, 201, await answer.text());
}

const link = (name, target) => writeLines(name, [{ eventType: "$>", dataBase64: btoa(target) }]);

async function saved(v, title) {
  const [file] = await Promise.all([v.page.waitForEvent("download"), card(v, title).getByRole("button", { name: "Save" }).click()]);
  return [file.suggestedFilename(), await readFile(await file.path())];
}

export const inspecting = {
  async "a parked event is in $all once, and its link only with the system events"(v) {
    const name = fresh("parked"), type = fresh("failed"), group = `/subscriptions/${name}/billing`;
    await write(name, [type, "{}"]);
    await http("PUT", group, { who: ADMIN, type: "application/json", body: `{"maxRetryCount": 0, "messageTimeoutMilliseconds": 0}` });
    await http("POST", (await take(name, "billing", 1))[0].nack);
    await v.enter();
    await v.go(ALL);
    await rows(v, type).waitFor();
    assert.equal(await rows(v, "$").count(), 0);
    await v.page.getByLabel("System events and links").check();
    await rows(v, `${name}::billing-parked`).getByText(`linkto 0@${name}`).waitFor();
    assert.equal(await rows(v, type).count(), 2);
    await v.shot("system-events");
    await http("DELETE", group, { who: ADMIN });
  },

  async "$all is paged and followed past thousands of hidden events"(v) {
    const name = fresh("buried"), noise = `$${fresh("noise")}`;
    await fill(name, 2);
    await writeLines(noise, Array.from({ length: 5200 }, () => ({ data: {} })));
    await v.go(ALL);
    await rows(v, name).nth(1).waitFor();
    await writeLines(noise, [{ data: {} }]);
    await write(name, ["latest", "{}"]);
    await rows(v, name).getByText("latest").waitFor();
    assert.deepEqual(await rows(v, name).locator(".number").allTextContents(), ["2", "1", "0"]);
    assert.equal(await rows(v, noise).count(), 0);
  },

  async "the older page follows on when new events have pushed others out"(v) {
    for (const isAll of [false, true]) {
      const name = fresh("pushed");
      await fill(name, 1);
      await v.go(isAll ? `${ALL}?stream=${name}` : `#/streams/${name}`);
      await rows(v, "counted").waitFor();
      await fill(name, 202);
      await v.page.getByRole("link", { name: "202", exact: true }).waitFor();
      assert.equal((await v.numbers()).at(-1), "3");
      await v.page.getByRole("link", { name: "Older" }).click();
      await v.page.getByRole("link", { name: "Newest" }).waitFor();
      assert.deepEqual(await v.numbers(), ["2", "1", "0"]);
      await v.go("#/append");
      await v.page.getByLabel("Event type").waitFor();
    }
  },

  async "links are marked in a stream and in a category, also as they arrive"(v) {
    const category = fresh("linked").replace("-", ""), target = `${category}-target`, links = `${category}-links`;
    await fill(target, 3);
    await link(links, `0@${target}`);
    for (const [number, feed] of [[1, links], [2, `$ce-${category}`]]) {
      await v.go(`#${stream(feed)}`);
      await v.page.getByRole("heading", { name: feed }).waitFor();
      await link(links, `${number}@${target}`);
      await rows(v, `linkto ${number}@${target}`).waitFor();
      assert.equal(await rows(v, "linkto").count(), number + 1);
    }
    assert.equal(await rows(v, "counted").count(), 6);
  },

  async "times are absolute on demand, on every page and after a reload"(v) {
    const name = fresh("timed"), button = v.page.getByRole("button", { name: "Absolute times" }), time = v.page.locator("time").first();
    await fill(name, 1);
    await (await v.page.context().newCDPSession(v.page)).send("Emulation.setTimezoneOverride", { timezoneId: "Asia/Kolkata" });
    await v.go(`#/streams/${name}`);
    assert.match(await time.textContent(), /^just now$| ago$/);
    const local = new Date(Date.parse(await time.getAttribute("datetime")) + 5.5 * 3600000).toISOString().replace("T", " ").slice(0, -1);
    await button.click();
    assert.equal(await time.textContent(), local);
    await v.go(`#/streams?prefix=${name}`);
    await v.page.reload();
    assert.equal(await time.textContent(), local);
    await button.click();
    assert.match(await time.textContent(), /^just now$| ago$/);
  },

  async "an event's position leads to its place in $all"(v) {
    const name = fresh("placed");
    await fill(name, 3);
    const { position } = await (await http("GET", `${stream(name, 1, "forward", 1)}?format=ndjson`)).json();
    await v.go(`#/streams/${name}/1`);
    await v.sees(`C:${position + 1}/P:${position + 1}`);
    await v.page.locator(".facts").getByRole("link", { name: String(position), exact: true }).click();
    await v.page.getByRole("heading", { name: "$all" }).waitFor();
    assert.deepEqual(await rows(v, name).locator(".number").allTextContents(), ["1", "0"]);
  },

  async "binary data and metadata are dumped, copied and saved byte for byte"(v) {
    // The metadata is valid UTF-8, as a small protobuf message is.
    const name = fresh("binary"), data = Buffer.concat([Buffer.from("\x89PNG\0", "latin1"), randomBytes(70000)]), metadata = Buffer.from("\n\x03<b>\x10\x02");
    await writeLines(name, [{ dataBase64: data.toString("base64"), metadataBase64: metadata.toString("base64") }, { data: {}, metadataBase64: "//4A" }]);
    await v.page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await v.go(`#/streams/${name}/0`);
    assert.match(await card(v, "Data").locator("pre").textContent(), /^0000 {2}89 50 4e 47 00( \w\w){11} {2}\.PNG\./);
    assert.match(await card(v, "Metadata").locator("pre").textContent(), /^0000 {2}0a 03 3c 62 3e 10 02 +\.\.<b>\.\.\n$/);
    await v.shot("binary");
    await v.page.getByRole("button", { name: "Show more" }).click();
    await v.sees("Showing the first 64 KiB of 68.4 KiB.");
    assert.deepEqual(await saved(v, "Data"), [`${name}-0-data.bin`, data]);
    assert.deepEqual(await saved(v, "Metadata"), [`${name}-0-metadata.bin`, metadata]);
    await card(v, "Data").getByRole("button", { name: "Copy as Base64" }).click();
    await v.page.getByText("Copied.").waitFor();
    assert.equal(await v.page.evaluate(() => navigator.clipboard.readText()), data.toString("base64"));
    await v.page.getByRole("link", { name: "Next" }).click();
    await v.sees("ff fe 00");
    assert.deepEqual((await saved(v, "Metadata"))[1], Buffer.from([0xff, 0xfe, 0]));
    await v.go(`#/streams/${name}`);
    await v.page.getByRole("button", { name: "not JSON" }).click();
    await v.sees("89 50 4e 47 00");
  },
};
