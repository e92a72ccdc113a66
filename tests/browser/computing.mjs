// Projections: written, tried, run and deleted.

import assert from "node:assert/strict";
import { ADMIN, MARKUP, fill, fresh, http, until, write } from "./visit.mjs";

const card = (v, title) => v.page.locator("section.card", { has: v.page.getByRole("heading", { name: title, exact: true }) });
const button = (v, name) => v.page.getByRole("button", { name, exact: true });
const source = (v) => v.page.getByLabel("Source", { exact: true });
const marked = (v) => v.page.locator(".cm-faulty");
const count = (stream) => `fromStream('${stream}').when({\n  $init: () => ({ n: 0 }),\n  $any: (s, e) => {\n    s.n++\n  }\n})`;

/** Replace the source as a person does. */
async function retype(v, text) {
  await source(v).press("ControlOrMeta+a");
  await v.page.keyboard.insertText(text);
}

async function make(name, text, query = "") {
  const answer = await http("POST", `/projections/continuous?name=${name}${query}`, { who: ADMIN, type: "application/javascript", body: text });
  assert.equal(answer.status, 201, await answer.text());
}

async function remove(name) {
  await http("POST", `/projection/${name}/command/disable`, { who: ADMIN });
  assert.equal((await http("DELETE", `/projection/${name}`, { who: ADMIN })).status, 200);
}

export const computing = {
  async "a projection's rights are changed"(v) {
    const name = fresh("rights");
    await make(name, count(name));
    await v.enter();
    await v.open("Projections");
    await v.page.getByRole("link", { name }).click();
    await card(v, "Overview").getByText("$admins").waitFor();
    await v.page.getByLabel("Roles", { exact: true }).fill("sales,billing");
    await button(v, "Change rights").click();
    await card(v, "Overview").getByText("sales, billing").waitFor();
    await remove(name);
  },

  async "a projection is made from the example, and stopped, reset and deleted"(v) {
    const name = fresh("types"), type = fresh("made");
    await write(fresh("any"), [type, "{}"]);
    await v.enter();
    await v.open("Projections");
    const hasEditor = () => v.page.evaluate(() => performance.getEntriesByType("resource").some((file) => file.name.includes("codemirror")));
    assert.equal(await hasEditor(), false, "it is only loaded where it is needed");
    await v.page.getByRole("link", { name: "Start from an example" }).click();
    await v.page.getByLabel("Name", { exact: true }).fill(name);
    assert.equal(await hasEditor(), true);
    // CodeMirror parses for 20 ms, and leaves the rest until the browser is idle.
    const colours = () => source(v).locator("span").evaluateAll((spans) => spans.map((span) => getComputedStyle(span).color));
    await until(async () => new Set(await colours()).size >= 3, "the source is coloured");
    await source(v).press("Control+End");
    await v.page.keyboard.type("// a/b");
    await source(v).getByText("// a/b").waitFor();
    await v.page.keyboard.press("Tab");
    assert.equal(await v.page.evaluate(() => document.activeElement.type), "checkbox", "Tab leaves the editor");
    await v.shot("projection-new");
    await button(v, "Create").click();
    await v.page.getByRole("heading", { name }).waitFor();
    await card(v, "State").getByText(`"${type}"`).waitFor();
    await button(v, "Disable").click();
    await v.page.locator(".facts").getByText("stopped", { exact: true }).waitFor();
    await button(v, "Enable").click();
    await v.page.locator(".facts").getByText("running", { exact: true }).waitFor();
    await button(v, "Reset…").click();
    await button(v, "Reset the projection").click();
    await v.page.getByText(`Reset ${name}.`).waitFor();
    await v.shot("projection");
    await button(v, "Delete…").click();
    await button(v, "Delete the projection").click();
    await v.page.getByRole("heading", { name: "No projections yet" }).waitFor();
    assert.equal((await http("GET", `/projection/${name}`)).status, 404);
  },

  async "a source that cannot be run is refused at its line"(v) {
    await v.enter();
    await v.go("#/projections/new");
    await v.page.getByLabel("Name", { exact: true }).fill(fresh("wrong"));
    const lines = Array.from({ length: 60 }, (_, i) => `// ${i + 1}`);
    await retype(v, [...lines, "  fromAll().when({ a: 1 + })"].join("\n"));
    for (const name of ["Dry run", "Create"]) {
      await button(v, name).click();
      await v.sees(/Line 61: SyntaxError/);
      assert.equal(await marked(v).textContent(), "  fromAll().when({ a: 1 + })");
      await v.page.locator(".cm-lineNumbers").getByText("61", { exact: true }).waitFor();
      await until(() => v.page.locator(".cm-scroller").evaluate((box) => box.scrollTop > 0), "it is scrolled to");
    }
    await v.shot("projection-refused");
  },

  async "the editor warns before unsaved text is lost"(v) {
    const typed = `// ${"a long line ".repeat(30)}`, groups = v.page.getByRole("link", { name: "Groups" });
    await v.enter();
    await v.go("#/projections/new");
    await source(v).waitFor();
    assert.equal(await v.warnsOnClose(), false);
    await retype(v, typed);
    assert.ok(await v.page.locator(".cm-scroller").evaluate((box) => box.scrollWidth <= box.clientWidth), "long lines wrap");
    for (const leave of [() => groups.click(), () => v.page.goBack(), () => button(v, "Sign out").click()]) {
      await leave();
      await button(v, "Keep editing").click();
      await v.page.waitForFunction(() => location.hash === "#/projections/new" && !document.querySelector("dialog"));
      assert.equal(await source(v).textContent(), typed);
    }
    assert.equal(await v.warnsOnClose(), true);
    await groups.click();
    await button(v, "Discard changes").click();
    await v.page.getByRole("heading", { name: "Consumer groups" }).waitFor();
    assert.equal(await v.warnsOnClose(), false);
  },

  async "a dry run shows what would come of the newest events"(v) {
    const name = fresh("tried"), target = fresh("never");
    await fill(name, 3);
    await v.enter();
    await v.go("#/projections/new");
    await retype(v, `fromStream('${name}').partitionBy((e) => 'part ' + e.data.n).when({\n  $any: (s, e) => { emit('${target}', 'told', e.data); return e.data }\n})`);
    await button(v, "Dry run").click();
    await v.sees(/Line 2, in \$any, event 0@.*not allowed/);
    await v.page.getByLabel("Allow it to write events").check();
    await button(v, "Dry run").click();
    const outcome = card(v, "Dry run");
    await outcome.getByText("Processed the newest 3 events. Nothing was written.").waitFor();
    await outcome.getByRole("heading", { name: "3 partitions" }).waitFor();
    await outcome.getByRole("heading", { name: "Would write 3 events" }).waitFor();
    assert.equal(await outcome.getByRole("cell", { name: target }).count(), 3);
    assert.deepEqual(await v.hindrances(), []);
    await v.shot("projection-dry-run");
    await v.page.setViewportSize({ width: 360, height: 1400 });
    await v.page.emulateMedia({ colorScheme: "dark" });
    await v.shot("projection-narrow");
    assert.equal((await http("GET", `/streams/${target}`)).status, 404);
  },

  async "a fault is told in the list, and leads to its line and event"(v) {
    const name = fresh("faulty"), stream = fresh("bad");
    await fill(stream, 2);
    await make(name, count(stream).replace("s.n++", "if (e.data.n === 1) throw new Error('one')\n    s.n++"));
    try {
      await v.enter();
      await v.go("#/projections");
      await v.page.getByRole("row", { name: new RegExp(`^${name} faulted Line 4, in \\$any, event 1@[^%]* halted`) }).waitFor();
      assert.deepEqual(await v.hindrances(), []);
      await v.shot("projections");
      await v.page.getByRole("link", { name }).click();
      assert.equal(await marked(v).textContent(), "    if (e.data.n === 1) throw new Error('one')");
      assert.deepEqual(await v.unreadable(), []);
      await button(v, "Go to the line").click();
      await v.page.keyboard.type("//");
      assert.match(await marked(v).textContent(), /^ {4}\/\/if/);
      await v.shot("projection-fault");
      await retype(v, count(stream));
      await button(v, "Save").click();
      await card(v, "State").getByText("2", { exact: true }).waitFor();
      await v.page.locator(".facts").getByText("running", { exact: true }).waitFor();
      assert.equal(await button(v, "Go to the line").or(marked(v)).count(), 0);
      assert.equal(await v.warnsOnClose(), false);
    } finally {
      await remove(name);
    }
  },

  async "the state of each partition is found by its name"(v) {
    const category = fresh("part").replace("-", ""), name = fresh("each");
    await fill(`${category}-a`, 1);
    await fill(`${category}-b`, 2);
    await make(name, count("").replace("fromStream('')", `fromCategory('${category}').foreachStream()`));
    try {
      await v.go(`#/projection/${name}`);
      const partition = v.page.getByLabel("Partition"), state = card(v, "State").locator("pre");
      await state.getByText("1", { exact: true }).waitFor();
      assert.equal(await partition.inputValue(), `${category}-a`);
      await partition.fill(`${category}-b`);
      await state.getByText("2", { exact: true }).waitFor();
      assert.equal(await button(v, "Save").count(), 0, "who has not signed in changes nothing");
      assert.equal(await button(v, "Dry run").count(), 0);
    } finally {
      await remove(name);
    }
  },

  async "what a projection makes of markup is text"(v) {
    const stream = fresh("marked");
    await write(stream, ["told", JSON.stringify({ text: MARKUP })]);
    await v.enter();
    await v.go("#/projections/new");
    await retype(v, `fromStream('${stream}').partitionBy((e) => e.data.text).when({ $any: (s, e) => { log(e.data.text); return [e.data, Array(9000).fill(1)] } })`);
    await button(v, "Dry run").click();
    await card(v, "Dry run").getByText(MARKUP).first().waitFor();
    await card(v, "Dry run").getByText("Showing the first part").waitFor();
    assert.equal(await v.page.locator("#content img").count(), 0);
  },
};
