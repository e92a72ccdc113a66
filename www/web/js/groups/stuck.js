// Why a consumer group makes no progress, as far as its figures show.

import { eventLink, several } from "../dom.js";
import { when } from "../widgets/time.js";

const LONG_HELD_MS = 60000;
const MANY_RETRIES = 3;

/**
 * @typedef {import("./groups.js").Group} Group
 *
 * @typedef {object} Cause
 * @property {string} word for a list of groups
 * @property {boolean} isUrgent it will not pass by itself
 * @property {any[]} what
 * @property {string} todo
 * @property {"consumers" | "inFlight" | "parked" | ""} part of the group's page that has the details
 */

/** All messages that are not acknowledged or parked yet, delivered or not. @param {Group} group */
export const backlog = (group) => group.unansweredMessageCount ?? Math.max(0, group.lastKnownEventNumber - group.lastProcessedEventNumber);

/** @param {Group} group */
export const isPaused = (group) => group.status === "Paused";

/** @param {Group} group */
const waiting = (group) => backlog(group) - group.totalInFlightMessages;

/** Messages wait, but none was delivered in the last 5 to 10 seconds. @param {Group} group */
const isStalled = (group) => group.averageItemsPerSecond === 0 && waiting(group) > 0;

/** @param {number} count */
const messagesAre = (count) => `${several(count, "message")} ${count === 1 ? "is" : "are"}`;

/** @param {Group} group @returns {Cause | null} */
function held(group) {
  const oldest = group.oldestInFlight, isRetried = oldest !== undefined && oldest.retryCount >= MANY_RETRIES;
  const isOld = oldest?.since !== undefined && Date.now() - Date.parse(oldest.since) > LONG_HELD_MS;
  if (group.totalInFlightMessages === 0 || !(isOld || isRetried || isStalled(group))) return null;
  const { connectionName, from } = oldest?.consumer ?? {};
  const which = oldest?.streamId === undefined ? "a message" : eventLink(oldest.streamId, oldest.eventNumber ?? 0);
  const timeout = group.config?.messageTimeoutMilliseconds === 0 ? " The message timeout is 0, so it is never redelivered." : "";
  const order = group.config?.namedConsumerStrategy.startsWith("Pinned") ? " Later messages of the same stream or correlation are blocked." : "";
  return { word: "Unacknowledged", isUrgent: isOld || isRetried, part: "inFlight",
    what: [connectionName || from ? `Consumer ${connectionName || from}` : "A consumer", " has not acknowledged ", which,
      oldest?.since && [", delivered ", when(oldest.since)], isRetried && ` after ${oldest.retryCount} retries`, "."],
    todo: `Check that consumer's log. An administrator can release or park the message.${timeout}${order}` };
}

/** @param {Group} group @returns {Cause | null} */
function idle(group) {
  if (!isStalled(group) || group.totalInFlightMessages > 0) return null;
  const isAlone = (group.connectionCount ?? group.connections?.length) === 0;
  if (isAlone && waiting(group) > group.retryBufferCount) {
    return { word: "No consumer", isUrgent: true, part: "", what: [`${messagesAre(waiting(group))} waiting, but no consumer is connected or fetching.`],
      todo: "Start a consumer, or check that it names this stream and group and is allowed to read them." };
  }
  if (group.retryBufferCount === 0) return null;
  return { word: "Awaiting retry", isUrgent: false, part: "consumers", what: [`${messagesAre(group.retryBufferCount)} awaiting retry.`],
    todo: `Each waits for the retry delay, and for a consumer that is allowed to read it.${isAlone ? " None is connected." : ""}` };
}

/** @param {Group} group @returns {Cause | null} */
function behind(group) {
  if (group.status !== "Behind") return null;
  return { word: "Behind", isUrgent: false, part: "consumers", what: [`${messagesAre(waiting(group))} waiting to be delivered.`],
    todo: "If the backlog does not shrink, add consumers or make them faster." };
}

/** Such a group looks healthy while its owner waits for old events. @param {Group} group @returns {Cause | null} */
function startedAtEnd(group) {
  if (group.config?.startFrom !== -1 || group.totalItemsProcessed > 0 || backlog(group) > 0) return null;
  return { word: "New events only", isUrgent: false, part: "", what: ["The group was created for new events only, and none is waiting."],
    todo: "To deliver the earlier events too, an administrator can rewind it below." };
}

/** @param {Group} group @returns {Cause} */
const paused = (group) => ({ word: "Paused", isUrgent: false, part: "", what: [`The group is paused, and ${messagesAre(waiting(group))} waiting.`],
  todo: "It delivers nothing until an administrator resumes it." });

/** @param {Group} group @returns {Cause | null} */
function parked({ parkedMessageCount: count }) {
  if (count === 0) return null;
  return { word: "Parked", isUrgent: true, part: "parked", what: [`${messagesAre(count)} parked.`],
    todo: "An administrator can read the reason, and then replay or discard them." };
}

/** None: all is well.  A group from a list tells less than one from its own document. @param {Group} group @returns {Cause[]} */
export function causes(group) {
  const found = [isPaused(group) ? paused(group) : held(group) ?? idle(group) ?? behind(group) ?? startedAtEnd(group), parked(group)];
  return found.flatMap((cause) => cause ?? []);
}
