// The UI with a real identity provider, for test_oauth.py.
//
//   node oauth.mjs CHROMIUM URL SCREENSHOTS ISSUER_NAME

import assert from "node:assert/strict";
import { chromium } from "playwright-core";
import { MARKUP, Visit, base, program } from "./visit.mjs";

const name = process.argv[5];
const browser = await chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking"] });
const visit = new Visit(await browser.newPage());
const { page } = visit;
await page.route((url) => url.hostname !== "127.0.0.1", (route) => route.abort()); // the provider's fonts

const press = (label) => page.getByRole("button", { name: label, exact: true }).click();
const session = () => page.evaluate(() => JSON.parse(sessionStorage.getItem("rill.session")));

async function signInAs(login) {
  await page.context().clearCookies();
  await press(`Continue with ${name}`);
  await page.getByPlaceholder("Enter any login").fill(login);
  await page.getByPlaceholder("and password").fill("any");
  await press("Sign-in");
  await press("Continue");
  await page.locator("#who").getByText(login, { exact: true }).waitFor();
}

async function reloadWith(changed) {
  await page.evaluate((text) => sessionStorage.setItem("rill.session", text), JSON.stringify(changed));
  await page.reload();
}

// A response that this tab did not ask for.
await page.goto(`${base}/oauth/callback?code=stolen&state=${encodeURIComponent(MARKUP)}`);
await visit.sees("was not started in this tab");
await visit.shot(`sign-in-${name}`);

// Signing in leads back to the page that asked for it.
await visit.go("#/streams/%24settings");
await page.locator("#content").getByRole("link", { name: "Sign in" }).click();
await signInAs("ann");
await page.getByRole("link", { name: "Why was I refused?" }).click();
await visit.sees("Groups: sales");

// A token that is about to expire is renewed.
const ann = await session();
await reloadWith({ ...ann, authorization: "Bearer expired", grant: { ...ann.grant, renewAt: 0 } });
await visit.sees("Groups: sales");

// One that the node refuses ends the session.
await reloadWith({ ...ann, authorization: "Bearer expired" });
await page.locator("#who").getByRole("link", { name: "Sign in" }).click();

// An administrator learns the rule that decides for somebody's token.
await signInAs("boss");
await visit.open("Users");
await page.getByRole("link", { name: "Check access" }).click();
await page.getByLabel("Stream", { exact: true }).fill("$settings");
await page.getByLabel("Login or token").fill(ann.authorization);
await press("Check");
await visit.sees('The built-in default gives $r to "$admins".');
assert.deepEqual(await visit.hindrances(), []);
await visit.shot("check-access");

assert.deepEqual(visit.faults.filter((fault) => !fault.startsWith("a request elsewhere")), []);
await browser.close();
