// Where a projection's writes may go.  The node checks the same once more, and by the rights of the projection's owner:
// see multi_append.h.

const MAX_NAME = 1000; // bytes

// As in name_is_reserved() of store/events/name.c.
const RESERVED_NAMES = ["$all", "$all-indexes", "$audit-log", "$authorization-policy-settings", "$case-sensitive", "$epoch-information",
  "$erasures", "$persistentSubscriptionConfig", "$policies", "$scavenges", "$server-info", "$settings", "$streams", "$users",
  "$users-password-notifications"];
const RESERVED_PREFIXES = ["$$", "$auto-scavenge", "$bc-", "$category-", "$ce-", "$connectors", "$et-", "$idx-", "$mem-", "$migration-",
  "$persistentsubscription-", "$projected-", "$projection-", "$projections-", "$retired-", "$scavenges-", "$stats-", "$tag-", "$user-"];

/** Whether the server gives a stream of this name a meaning. @param {string} stream */
export const isReserved = (stream) =>
  stream.startsWith("$") && (RESERVED_NAMES.includes(stream) || RESERVED_PREFIXES.some((prefix) => stream.startsWith(prefix)));

/** @param {string} stream @returns {string | null} whose metadata it holds; null: it is no metastream */
export const baseOf = (stream) => (stream.startsWith("$$") ? stream.slice(2) : null);

/** @param {unknown} stream @returns {boolean} whether a stream can be called so */
export function isName(stream) {
  return typeof stream === "string" && stream !== "" && stream !== "." && stream !== ".." &&
    Buffer.byteLength(stream) <= MAX_NAME && !/[\p{Cc}\p{Cs}]/u.test(stream);
}

/**
 * Streams' names often come from events, which anybody may have written.
 * @param {string} projection its name @param {unknown} stream @returns {string | null} why it does not write there
 */
export function targetError(projection, stream) {
  const name = typeof stream === "string" ? baseOf(stream) ?? stream : stream;
  if (!isName(name)) return "not a valid stream name";
  const own = `$projections-${projection}-`; // "a" has what begins like that of "a-b", but for what that one made
  const isOpen = !isReserved(String(name)) || (stream === name && String(name).startsWith(own) && !String(name).endsWith("-emittedstreams"));
  return isOpen ? null : "projections are not allowed to write to this stream";
}
