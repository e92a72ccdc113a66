// An application that uses Node's clients; applications.py says what it is told.
//
//   node application.mjs PACKAGE CONNECTION
//
// PACKAGE is @kurrent/kurrentdb-client, or @eventstore/db-client, which came before it.

import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline/promises";
import { setTimeout as sleep } from "node:timers/promises";

const [packageName, connection] = process.argv.slice(2);
const library = await import(packageName);
const { ANY, BACKWARDS, END, FORWARDS, NO_STREAM, START, STREAM_EXISTS } = library;
const client = (library.KurrentDBClient ?? library.EventStoreDBClient).connectionString(connection);
if (process.env.TOKEN_FILE) client.setCredentialsProvider(async () => ({ bearerToken: await readFile(process.env.TOKEN_FILE, "utf8") }));

const states = { any: ANY, none: NO_STREAM, exists: STREAM_EXISTS };
const errors = {
  WrongExpectedVersionError: "wrong version", StreamNotFoundError: "no stream",
  StreamDeletedError: "tombstone", AccessDeniedError: "denied",
  AppendConsistencyViolationError: "check failed",
};
const connectionLost = ["UnavailableError", "CancelledError", "UnknownError"];

const plain = (key, value) => (typeof value === "bigint" ? Number(value) : value);
const say = (answer) => console.log(JSON.stringify(answer, plain));
const stateOf = (expect = "any") => states[expect] ?? BigInt(expect);

function newEvent({ bytes, ...told }) {
  return bytes === undefined ? library.jsonEvent(told) : library.binaryEvent({ ...told, data: Buffer.from(bytes, "base64") });
}

function shown({ event }) {
  const { streamId, revision, position, id, type, isJson, data, metadata } = event;
  const content = isJson ? { data } : { bytes: Buffer.from(data).toString("base64") };
  return { stream: streamId, number: revision, position: position?.commit, id, type, metadata, ...content };
}

const commands = {
  async append({ stream, events, expect }) {
    const state = stateOf(expect); // the packages have two names for it
    const written = await client.appendToStream(stream, events.map(newEvent), { streamState: state, expectedRevision: state });
    return { number: written.nextExpectedRevision };
  },

  async read({ stream, back, start, count }) {
    const options = { direction: back ? BACKWARDS : FORWARDS, maxCount: count ?? Number.MAX_SAFE_INTEGER };
    const place = start === undefined ? (back ? END : START) : BigInt(start);
    const events = [];
    const found = stream
      ? client.readStream(stream, { ...options, fromRevision: place })
      : client.readAll({ ...options, fromPosition: start === undefined ? place : { commit: place, prepare: place } });
    for await (const event of found) events.push(shown(event));
    return { events };
  },

  async delete({ stream, expect }) {
    await client.deleteStream(stream, { expectedRevision: stateOf(expect) });
    return {};
  },

  async tombstone({ stream, expect }) {
    await client.tombstoneStream(stream, { expectedRevision: stateOf(expect) });
    return {};
  },

  async keep({ stream, count }) {
    await client.setStreamMetadata(stream, { maxCount: count });
    return {};
  },

  async kept({ stream }) {
    return { count: (await client.getStreamMetadata(stream)).metadata?.maxCount };
  },

  async crowd({ streams, event }) {
    const written = await Promise.all(streams.map((stream) => commands.append({ stream, events: [event], expect: "none" })));
    return { numbers: written.map(({ number }) => number) };
  },

  async together({ parts }) {
    const requests = parts.map(({ stream, events, expect }) => (
      { streamName: stream, events: events.map(newEvent), expectedState: stateOf(expect) }));
    return { position: (await client.multiStreamAppend(requests)).position };
  },

  async record({ stream, event, check, expect }) {
    const checks = [{ type: library.STREAM_STATE, streamName: check, expectedState: stateOf(expect) }];
    return { position: (await client.appendRecords([{ streamName: stream, record: newEvent(event) }], checks)).position };
  },

  async linked({ stream }) {
    const ids = [];
    for await (const { event } of client.readStream(stream, { resolveLinkTos: true })) ids.push(event.id);
    return { ids };
  },

  async project({ name, source }) {
    await client.createProjection(name, source);
    return {};
  },

  async computed({ name }) {
    return { state: await client.getProjectionState(name) };
  },

  async unproject({ name }) {
    await client.disableProjection(name);
    await client.deleteProjection(name);
    return {};
  },

  async group({ stream, name, prefixes }) {
    if (stream) {
      await client.createPersistentSubscriptionToStream(stream, name, library.persistentSubscriptionToStreamSettingsFromDefaults({ startFrom: START }));
    } else {
      await client.createPersistentSubscriptionToAll(name, library.persistentSubscriptionToAllSettingsFromDefaults(), { filter: library.streamNameFilter({ prefixes }) });
    }
    return {};
  },

  async consume({ stream, name, answers }) {
    const messages = stream ? client.subscribeToPersistentSubscriptionToStream(stream, name) : client.subscribeToPersistentSubscriptionToAll(name);
    const events = [], retries = [];
    for await (const message of messages) {
      const answer = answers[events.length];
      events.push(shown(message));
      retries.push(message.retryCount);
      if (answer === "ack") await messages.ack(message);
      else if (answer) await messages.nack(answer, "as told", message);
      if (events.length === answers.length) break;
    }
    await messages.unsubscribe(); // to leave the loop is not to leave the group
    return { events, retries };
  },

  async replay({ stream, name }) {
    await client.replayParkedMessagesToStream(stream, name);
    return {};
  },

  async follow({ stream, after, prefixes }) {
    const seen = (place) => { after = Number(place); };
    const checkpointReached = (_, { commit }) => { seen(commit); say({ checkpoint: after }); };
    const filter = prefixes && library.streamNameFilter({ prefixes, checkpointInterval: 1, checkpointReached });
    for (;;) {
      const place = after === undefined ? START : BigInt(after);
      const subscription = stream
        ? client.subscribeToStream(stream, { fromRevision: place })
        : client.subscribeToAll({ filter, fromPosition: after === undefined ? START : { commit: place, prepare: place } });
      subscription.on("caughtUp", () => say({ live: true }));
      try {
        for await (const resolved of subscription) {
          seen(stream ? resolved.event.revision : resolved.event.position.commit);
          say({ event: shown(resolved) });
        }
        say({ lost: "the subscription ended" });
      } catch (error) {
        if (!connectionLost.includes(error.constructor.name)) throw error;
        say({ lost: error.message });
      }
      await sleep(200);
    }
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { do: command, ...told } = JSON.parse(line);
  try {
    say(await commands[command](told));
  } catch (error) {
    const name = error.constructor.name;
    say({ error: errors[name] ?? name, text: error.message });
  }
}
process.exit();
