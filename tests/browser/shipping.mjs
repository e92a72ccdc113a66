// Waits for texts on pages of the UI, for test_shipping.py.
//
//   node shipping.mjs CHROMIUM URL SCREENSHOTS PAGE=REGEXP...

import assert from "node:assert/strict";
import { chromium } from "playwright-core";
import { TIMEOUT_MS, Visit, program } from "./visit.mjs";

const browser = await chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking"] });
const visit = new Visit(await browser.newPage());
visit.page.setDefaultTimeout(TIMEOUT_MS);
await visit.enter();
for (const [page, text] of process.argv.slice(5).map((pair) => pair.split("="))) {
  await visit.go(`#/${page}`);
  await visit.page.getByText(new RegExp(text)).waitFor();
  await visit.shot(`shipping-${page || "overview"}`);
}
assert.deepEqual(visit.faults, []);
await browser.close();
