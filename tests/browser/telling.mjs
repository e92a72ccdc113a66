// Telling rows apart: members that differ, columns, combined filters and marks; indexes and sizes.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { ADMIN, MARKUP, fresh, http, write, writeEvent } from "./visit.mjs";
import { find, narrow, shows } from "./searching.mjs";

const texts = (v, selector) => v.page.locator(`.events tbody ${selector}`).allTextContents();

/** The data of its events starts with the same 100 characters.  Returns its id. */
async function order() {
  const id = randomUUID(), customerId = randomUUID();
  await write(`order-${id}`, ...["Created", "ItemAdded", "AddressChanged", "Closed"].map((verb, n) => [`order${verb}`,
    JSON.stringify({ id, customerId, occurredAt: `2026-01-0${n + 1}T08:00:00Z`, total: n < 1 ? 9 : 120, address: { street: n < 2 ? "oak river" : MARKUP } })]));
  return id;
}

export const telling = {
  async "an order's id leads to the event in which its address changed, in three actions"(v) {
    await find(v, await order());
    await v.page.getByRole("row", { name: /orderAddressChanged/ }).getByRole("button", { name: "Show the data" }).click();
    assert.match(await v.page.locator(".opened").textContent(), /2026-01-03.*<img/s);
    assert.deepEqual([await v.hindrances(), await v.unreadable()], [[], []]);
    await v.shot("order");
  },

  async "a row starts with what has changed, and leaves out what all rows share"(v) {
    const id = await order();
    await v.go(`#/streams/order-${id}`);
    await shows(v, [3, 2, 1, 0]);
    assert.deepEqual(await texts(v, ".member:first-child"), ["occurredAt 2026-01-04T08:00:00Z", `address.street ${MARKUP}`, "total 120", "total 9"]);
    assert.doesNotMatch((await texts(v, ".summary")).join(), /customerId/);
  },

  async "columns and combined filters are in the address, and their matches are marked"(v) {
    await v.go(`#/streams/order-${await order()}`);
    await v.page.getByRole("link", { name: "total" }).first().click();
    await v.page.locator("td.column").getByRole("link", { name: "120" }).first().click();
    await shows(v, [3, 2, 1]);
    for (const [n, text, numbers] of [[1, "/occurredAt <= 2026-01-04", [2, 1]], [2, "oak", [1]]]) {
      await v.page.locator(`#by-value-${n}`).fill(text);
      await v.page.keyboard.press("Enter");
      await shows(v, numbers);
    }
    await v.page.reload();
    await shows(v, [1]);
    assert.deepEqual(await texts(v, "mark"), ["120", "2026-01-02T08:00:00Z", "oak"]);
    assert.deepEqual(await v.unreadable(), []);
    await v.page.getByRole("link", { name: "Remove the column total" }).click();
    await v.page.locator(".member", { hasText: "total 120" }).waitFor();
  },

  async "a field's name as a row shows it works as a filter"(v) {
    const name = fresh("named"), long = "n".repeat(50);
    const odd = (n) => ({ total: n, address: { street: `oak ${n}` }, "a.b": n, "in/out~": n, "x=y": n, "size >": n, "größe!": n, [long]: n, items: [{}, { sku: `s${n}` }] });
    await write(name, ...[0, 1].map((n) => ["t", JSON.stringify(odd(n))]), ["t", `{"customer":{"id":17},"tags":["new"]}`]);
    for (const [text, numbers] of [["total>0", [1]], ["total 0", [0]], ["address.street = oak 1", [1]], ['address.street="oak 0"', [0]], ["address.street", [1, 0]],
      ["a.b=1", [1]], ["in/out~!=1", [0]], ["x=y=1", [1]], ["size >>=1", [1]], ["größe!=0", [0]], [`${long.slice(0, 40)}…=1`, [1]],
      ["items.1.sku=s0", [0]], ["items.sku=s1", [1]], ['"id"=17', [2]], ["id<20", [2]], ["tags=new", [2]]]) {
      await v.go(`#/streams/${name}`);
      await shows(v, [2, 1, 0]);
      await narrow(v, "Contains", text);
      await shows(v, numbers).catch(() => assert.fail(`${text} does not show ${numbers}`));
    }
  },

  async "a value in the column of an oddly named field is a filter"(v) {
    const name = fresh("named");
    await write(name, ["t", `{"a=b":{"c<":"x"}}`], ["t", `{"a=b":{"c<":"y"}}`]);
    await v.go(`#/streams/${name}`);
    await v.page.getByRole("link", { name: "c<" }).first().click();
    await v.page.locator("td.column").getByRole("link", { name: "x" }).click();
    await shows(v, [0]);
    assert.deepEqual(await texts(v, "td.column mark"), ["x"]);
  },

  async "a comparison with a field that no row shows is offered as a condition"(v) {
    const name = fresh("named");
    await write(name, ["t", `{"city":"Oslo"}`], ...Array(50).fill(["t", "{}"]));
    await v.go(`#/streams/${name}`);
    await narrow(v, "Contains", "city=Oslo");
    await v.page.getByRole("link", { name: "as a condition on a field" }).click();
    await shows(v, [0]);
  },

  async "a name with a dot is a field's name though no row shows it"(v) {
    const name = fresh("named");
    await write(name, ["t", `{"to":{"city":"Oslo"}}`], ...Array(50).fill(["t", "{}"]));
    await v.go(`#/streams/${name}`);
    await narrow(v, "Contains", "to.city=Oslo");
    await shows(v, [0]);
  },

  async "a field's name still works after a filter without matches"(v) {
    const name = fresh("named");
    await write(name, ["t", `{"to":{"city":"Oslo"}}`], ["t", `{"total":1}`]);
    await v.go(`#/streams/${name}`);
    await shows(v, [1, 0]);
    await narrow(v, "Contains", "total>1000");
    await v.page.getByText("No events match").waitFor();
    await narrow(v, "Contains", "city=Oslo");
    await shows(v, [0]);
  },

  async "a field that a row shows as null is found by that"(v) {
    const name = fresh("named");
    await write(name, ["t", `{"to": null}`], ["t", `{"to": 1, "from": null}`]);
    await v.go(`#/streams/${name}`);
    await shows(v, [1, 0]);
    await narrow(v, "Contains", "to=null");
    await shows(v, [0]);
  },

  async "a filter that the node refuses can be corrected"(v) {
    await v.go(`#/streams/order-${await order()}`);
    await narrow(v, "Contains", "/total>many");
    await v.sees("a number or a time");
    await narrow(v, "Contains", "/total<10");
    await shows(v, [0]);
  },

  async "the search box finds a tag by its value, and a stream by any part of its name"(v) {
    const value = fresh("ann"), name = `x${randomUUID()}`;
    await writeEvent(name, {}, { $tags: [`pupil:${value}`] });
    for (const [text, heading] of [[value, `$tag-pupil:${value}`], [name.slice(4, 20), `Stream ${name}`]]) {
      await find(v, text);
      await v.page.getByRole("heading", { name: heading }).waitFor();
    }
  },

  async "a user-defined index shows its progress and its events"(v) {
    const name = fresh("totals"), fields = [{ name: "total", selector: "rec => rec.value.total", type: "INT_32" }];
    const body = JSON.stringify({ filter: `rec => rec.value.id == '${await order()}'`, fields });
    await http("POST", `/v2/indexes/${name}`, { who: ADMIN, type: "application/json", body });
    await v.enter();
    await v.open("Categories");
    await v.page.getByRole("row", { name: new RegExp(`${name}.*compiled ready`) }).getByRole("link").click();
    await shows(v, [3, 2, 1, 0]);
    await narrow(v, "Index", `${name}:9`);
    await shows(v, [0]);
    await http("DELETE", `/v2/indexes/${name}`, { who: ADMIN });
  },

  async "the sizes of categories, types and streams are shown"(v) {
    const name = `heavy${randomUUID().slice(0, 8)}`;
    await write(`${name}-1`, [name, `"${"x".repeat(1 << 20)}"`]);
    await v.enter();
    await v.open("Categories");
    await v.page.getByRole("link", { name: "Sizes" }).click();
    for (const table of ["Categories", "Largest streams", "Types"])
      await v.page.getByRole("region", { name: table }).getByRole("row", { name: new RegExp(`${name}.* 1 1 MiB`) }).waitFor();
    assert.deepEqual(await v.hindrances(), []);
  },
};
