// Wallets: a tour of rill.mjs. Start a node with `make run`, then: node example.mjs [URL]

import { randomUUID } from "node:crypto";
import { Client, NO_STREAM, STREAM_EXISTS, WrongVersionError } from "rill-event-store";

const url = process.argv[2] ?? "http://127.0.0.1:2113";
const run = randomUUID().slice(0, 8); // New stream names each time, so that you can run this again.
const [ann, bob, receipts] = ["ann", "bob", "receipts"].map((name) => `wallet-${run}-${name}`);

const client = new Client(url, { user: "admin", password: "changeit" });

/**
 * Returns a wallet's balance, and the version that the balance is based on.
 * @param {string} wallet
 */
async function load(wallet) {
  let balance = 0;
  let version = NO_STREAM;
  for await (const event of client.read(wallet)) {
    balance += event.data.amount;
    version = event.number;
  }
  return { balance, version };
}

/**
 * The caller supplies the event's id, which makes a second call harmless.
 * @param {string} wallet @param {number} amount @param {string} id
 */
async function openWallet(wallet, amount, id) {
  const opened = { type: "wallet-opened", data: { amount }, id };
  const { duplicate } = await client.append(wallet, opened, { expectedVersion: NO_STREAM });
  console.log(duplicate ? "already open" : `opened with ${amount}`);
}

/**
 * Writes to both wallets or to neither, and never overdraws the source.
 * @param {string} source @param {string} target @param {number} amount
 */
async function transfer(source, target, amount) {
  for (;;) {
    const { balance, version } = await load(source);
    if (balance < amount) return false;
    try {
      await client.appendMany([
        { stream: source, events: { type: "wallet-debited", data: { amount: -amount } }, expectedVersion: version },
        { stream: target, events: { type: "wallet-credited", data: { amount } }, expectedVersion: STREAM_EXISTS },
      ]);
      return true;
    } catch (error) {
      if (!(error instanceof WrongVersionError && error.stream === source)) throw error;
      // Another transfer came first: load the wallet again, and decide again.
    }
  }
}

/** Five transfers of 30 start at once, but Ann's 100 only cover three of them. */
async function race() {
  const results = await Promise.all([1, 2, 3, 4, 5].map(() => transfer(ann, bob, 30)));
  console.log(`${results.filter(Boolean).length} of 5 transfers went through`);
  console.log(`Ann has ${(await load(ann)).balance}, Bob has ${(await load(bob)).balance}`);
}

/** A consumer group that writes exactly one receipt for each of Bob's credits. */
async function writeReceipts() {
  const group = client.group(bob, "receipts");
  await group.create();
  const stop = new AbortController();
  const { version: last } = await load(bob);

  await group.consume(async (message) => {
    if (message.type === "wallet-credited") {
      await client.append(receipts, { type: "wallet-receipt", data: { credit: message.number } }, { done: message });
    }
    if (message.number === last) stop.abort(); // A real consumer runs until it gets a signal.
  }, { signal: stop.signal });

  await group.delete();
  for await (const event of client.read(receipts, { backwards: true, limit: 1 })) {
    console.log(`${event.number + 1} receipts, the last for event ${event.data.credit}`);
  }
}

/** Follows both wallets: the last two credits or debits, then a live one. */
async function watch() {
  const feed = client.follow("$ce-wallet", {
    last: 2,
    streams: [ann, bob],
    types: ["wallet-credited", "wallet-debited"],
    onCaughtUp: () => transfer(bob, ann, 5),
  });
  for await (const event of feed) {
    console.log(event.type, event.data.amount);
    if (event.data.amount === 5) break;
  }
}

const requestId = randomUUID();
await openWallet(ann, 100, requestId);
await openWallet(ann, 100, requestId);
await openWallet(bob, 0, randomUUID());
await race();
await writeReceipts();
await watch();
