// Who did what: the audit log's page, and the last change on a thing's own page.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { narrow } from "./searching.mjs";
import { ADMIN, MARKUP, fill, fresh, http, stream, until } from "./visit.mjs";

const records = (v) => v.page.getByRole("list", { name: "Records" }).getByRole("listitem");
const send = (method, path, who, body = {}) => http(method, path, { who, type: "application/json", body: JSON.stringify(body) });

async function tells(v, wanted) {
  const shown = () => records(v).locator("p").allTextContents();
  await until(async () => (await shown()).join() === wanted.join(), "the sentences").catch(async () => assert.deepEqual(await shown(), wanted));
}

async function account(groups) {
  const who = { login: fresh("ann"), password: "secret" };
  assert.equal((await send("POST", "/users/", ADMIN, { loginName: who.login, fullName: "Ann", password: who.password, groups })).status, 201);
  return who;
}

export const auditing = {
  async "the audit log is told in sentences, and narrowed by user, action and subject"(v) {
    const ann = await account(["$admins"]), name = fresh("order"), other = `${name}${MARKUP}`;
    for (const each of [name, other]) await fill(each, 1);
    await send("PUT", `/subscriptions/${name}/billing`, ann);
    await http("DELETE", stream(other), { who: ann, headers: { "ES-HardDelete": "True" } });
    await http("DELETE", stream(name), { who: ADMIN });
    const [created, hard, soft] = [`${ann.login} created the group billing on ${name}.`, `${ann.login} permanently deleted the stream ${other}.`, `admin deleted the stream ${name}.`];
    await v.enter();
    await v.go("#/node");
    await v.page.getByRole("link", { name: "Audit log" }).click();
    await records(v).getByText(`created the account ${ann.login}`).waitFor();
    assert.equal(await v.page.getByText("The audit log is off").count(), 0);
    assert.deepEqual([await v.hindrances(), await v.unreadable()], [[], []]);
    await narrow(v, "User", ann.login);
    await tells(v, [hard, created]);
    await v.page.getByLabel("Action").selectOption("Stream deleted");
    await tells(v, [hard]);
    await v.turnTo(`#/audit?subject=${name}*`);
    await tells(v, [soft, hard, created]);
    await records(v).getByRole("link", { name: other }).click();
    await tells(v, [hard]);
    await narrow(v, "Subject", name);
    await tells(v, [soft, created]);
  },

  async "a failed sign-in is found by its account"(v) {
    const ann = await account([]);
    await http("GET", "/info", { who: { ...ann, password: "wrong" } });
    await until(async () => (await (await http("GET", `${stream("$audit-log")}?type=$SignInFailed`, { who: ADMIN, headers: { Accept: "application/x-ndjson" } })).text()).includes(ann.login), "it is recorded");
    await v.enter();
    await v.go(`#/audit?subject=${ann.login}`);
    await tells(v, [`Somebody failed to sign in as ${ann.login} with a password from 127.0.0.1.`, `admin created the account ${ann.login}.`]);
    await v.turnTo("#/audit");
    await v.shot("audit");
    await v.page.setViewportSize({ width: 390, height: 780 });
    await v.shot("audit-narrow");
  },

  async "older records of the audit log are read on demand"(v) {
    const name = fresh("order");
    await send("PUT", `/subscriptions/${name}/billing`, ADMIN);
    for (let i = 0; i < 60; i++) await send("POST", `/subscriptions/${name}/billing`, ADMIN);
    await v.enter();
    await v.go(`#/audit?subject=${name}`);
    await v.page.getByRole("button", { name: "Show older" }).click();
    await records(v).getByText("created the group").waitFor();
    assert.equal(await records(v).count(), 61);
  },

  async "every action in the manual has a sentence"(v) {
    const rows = readFileSync(new URL("../../docs/audit.md", import.meta.url), "utf8").match(/^\| `[A-Z][^|]*/gm);
    await v.enter();
    await v.go("#/audit");
    await v.page.getByLabel("Action").waitFor();
    const known = await v.page.locator("optgroup option").evaluateAll((options) => options.map((option) => option.value));
    assert.deepEqual(known.sort(), [...new Set(rows.join().match(/(?<=`)[A-Z]\w+(?=`)/g))].sort());
  },

  async "a thing's page says who has last changed it"(v) {
    const ann = await account(["$admins"]), name = fresh("order"), foot = v.page.locator(".last-change");
    await send("PUT", `/subscriptions/${name}/billing`, ann);
    await send("PUT", `/subscriptions/${name}/shipping`, ADMIN);
    await v.enter();
    await v.go(`#/groups/${name}/billing`);
    await foot.filter({ hasText: `${ann.login} created the group billing` }).waitFor();
    await v.page.getByRole("button", { name: "Pause" }).click();
    await foot.filter({ hasText: "admin paused the group billing" }).waitFor();
    await v.go(`#/users/edit/${ann.login}`);
    await foot.filter({ hasText: `admin created the account ${ann.login}` }).waitFor();
    await v.shot("last-change");
  },

  async "the audit log's page is for administrators"(v) {
    await v.enter(await account(["$ops"]));
    await v.go("#/audit");
    await v.page.getByRole("heading", { name: "Permission denied" }).waitFor();
  },
};
