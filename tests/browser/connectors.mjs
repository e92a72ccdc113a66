// Creates a webhook in the UI, and looks after it, for test_connectors.py.
//
//   node connectors.mjs CHROMIUM URL SCREENSHOTS RECEIVER

import assert from "node:assert/strict";
import { chromium } from "playwright-core";
import { TIMEOUT_MS, Visit, program, writeEvent } from "./visit.mjs";

const browser = await chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking"] });
const visit = new Visit(await browser.newPage()), { page } = visit;
const press = (name) => page.getByRole("button", { name, exact: true }).click();
page.setDefaultTimeout(4 * TIMEOUT_MS);
await visit.enter();
await page.getByRole("link", { name: "Connectors" }).click();
await page.getByRole("link", { name: "New connector" }).click();
await page.getByLabel("ID", { exact: true }).fill("billing");
await page.getByLabel("URL").fill(process.argv[5]);
await page.getByLabel("Other settings").fill('{"resilience:maxRetries": 0, "autocommit:interval": 20}');
await press("Create");
await press("Send a test");
await page.getByText("accepted a test event").waitFor();
await press("Start");
await page.getByRole("button", { name: "Stop" }).waitFor();
await writeEvent("order-1", { total: 5 });
await page.getByRole("heading", { name: "Parked messages 1" }).waitFor();
await page.locator("dd", { hasText: "answered 422" }).waitFor();
await visit.shot("connector");
await press("Replay all");
await page.getByText("1 event", { exact: true }).waitFor();
await page.getByLabel("Body").selectOption("A CloudEvent");
await press("Save");
await page.getByText("The new settings take effect").waitFor();
await visit.go("#/connectors");
await page.getByRole("row", { name: "billing Webhook running 1 0 0" }).waitFor();
assert.deepEqual(visit.faults, []);
await browser.close();
