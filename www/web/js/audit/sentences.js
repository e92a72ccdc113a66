// The records of the audit log as sentences.  docs/audit.md lists them.

import { address } from "../address.js";
import { h, several } from "../dom.js";

/** @typedef {{ action: string, user: string | null } & Record<string, any>} AuditRecord */

/** The members that say what a record is about. */
const SUBJECTS = ["account", "group", "projection", "connector", "index", "stream", "streamCategory", "tagKey", "member", "address"];

/** What its user did, by topic.  {name} stands for a member. @type {Record<string, Record<string, string>>} */
export const ACTIONS = {
  Accounts: {
    AccountCreated: "created the account {account}", AccountChanged: "changed the account {account}", AccountDisabled: "disabled the account {account}",
    AccountEnabled: "enabled the account {account}", AccountDeleted: "deleted the account {account}", PasswordChanged: "changed the password of {account}",
    PasswordReset: "set a new password for {account}", SignInFailed: "failed to sign in", MoreSignInsFailed: "failed to sign in",
  },
  Streams: {
    MetadataChanged: "changed the metadata of {stream}", SettingsChanged: "changed the store's settings in {stream}",
    PoliciesChanged: "changed the stream policies in {stream}", SystemStreamWritten: "appended to the system stream {stream}",
    StreamDeleted: "deleted the stream {stream}", StreamTruncated: "hid the earlier events of {stream}", ErasureStarted: "started an erasure",
    ErasureCompleted: "erased events", CopiesErased: "erased copies that projections had made", ErasureInherited: "repeated an erasure after a restore",
  },
  Groups: {
    GroupCreated: "created the group {group} on {stream}", GroupChanged: "changed the group {group} on {stream}", GroupDeleted: "deleted the group {group} on {stream}",
    GroupPaused: "paused the group {group} on {stream}", GroupResumed: "resumed the group {group} on {stream}", GroupRepositioned: "moved the group {group} on {stream}",
    GroupRestarted: "restarted the group {group} on {stream}", ParkedReplayed: "replayed parked messages of the group {group} on {stream}",
    ParkedDiscarded: "discarded parked messages of the group {group} on {stream}",
  },
  Projections: {
    ProjectionCreated: "created the projection {projection}", ProjectionChanged: "changed the projection {projection}",
    ProjectionConfigured: "configured the projection {projection}", ProjectionEnabled: "enabled the projection {projection}",
    ProjectionDisabled: "disabled the projection {projection}", ProjectionReset: "reset the projection {projection}",
    ProjectionDeleted: "deleted the projection {projection} and its states", ProjectionsRestarted: "restarted all projections",
  },
  Connectors: {
    ConnectorCreated: "created the connector {connector}", ConnectorReconfigured: "changed the settings of the connector {connector}",
    ConnectorRenamed: "renamed the connector {connector}", ConnectorStarted: "started the connector {connector}", ConnectorReset: "reset the connector {connector}",
    ConnectorStopped: "stopped the connector {connector}", ConnectorDeleted: "deleted the connector {connector}", ConnectorTested: "tested the connector {connector}",
    ConnectorRebuildStarted: "started a rebuild of the connector {connector}", ConnectorRebuildCancelled: "cancelled the rebuild of the connector {connector}",
    ConnectorEventSkipped: "made the connector {connector} skip an event", ConnectorEventUnskipped: "made the connector {connector} stop skipping an event",
  },
  Indexes: {
    IndexCreated: "created the index {index}", IndexStarted: "started the index {index}", IndexStopped: "stopped the index {index}",
    IndexRightsChanged: "changed the rights of the index {index}", IndexDeleted: "deleted the index {index}",
  },
  "Backups and exports": {
    BackupRequested: "requested a backup", ExportRequested: "requested an export", EventsImported: "imported events", StoreRestored: "restored the store",
    BackupChanged: "changed the continuous backup", TimelineDeleted: "deleted a timeline of the backup",
    SwitchChanged: "changed the switch from or to another server",
  },
  Nodes: {
    AuditLogDisabled: "started with the audit log switched off", AuditLogEnabled: "started with the audit log switched on again",
    ScavengeRequested: "requested a scavenge", ScavengeScheduleChanged: "changed the schedule of scavenges", PurgeRequested: "requested a purge",
    ShutdownRequested: "requested a shutdown", ClusterChangeRequested: "requested a change to the cluster", MemberChanged: "changed the member {member}",
    StoreRepaired: "repaired the store", SetAsideStoreDeleted: "deleted a store that was set aside",
  },
};

const PREDICATES = new Map(Object.values(ACTIONS).flatMap((topic) => Object.entries(topic)));

/** What follows an action that names no member itself, each if the record has that member. */
const COMPLEMENTS = [["account", " as {account}"], ["method", " with a {method}"], ["stream", " of {stream}"], ["streamCategory", " in the category {streamCategory}"],
  ["tagKey", " with the tag {tagKey}"], ["protocol", " over {protocol}"], ["address", " from {address}"], ["reason", ": {reason}"]];

/** @type {Record<string, string>} */
const CAUSES = { group: ", along with the group {group}", projection: ", as the output of a projection", connector: ", for the connector {connector}",
  erasure: ", which an erasure had emptied" };

/** StreamDeleted as "stream deleted". @param {string} name */
export const inWords = (name) => name.replace(/(?<=.)[A-Z]/g, " $&").toLowerCase();

/** @param {AuditRecord} record @returns {string[]} */
export const subjectsOf = (record) => SUBJECTS.map((name) => record[name]).filter((value) => typeof value === "string");

/** @param {string | null} user */
function actor(user) {
  if (!user) return "Somebody";
  const [, issuer, subject] = /^\$token:([^:]+):(.*)/s.exec(user) ?? [], [, local] = /^\$local:(.*)/s.exec(user) ?? [];
  const name = user === "$node" ? "The node" : user === "$insecure" ? "Somebody" : subject ?? local ?? user;
  const note = issuer ?? (local === undefined ? user === "$insecure" && "sign-in was off" : "on the node");
  return [h("a", { class: "actor", href: address(["audit"], { user }), title: "Show only this user" }, name), note && ` (${note})`];
}

/** An action of a later release is named, and its members are among the details. @param {AuditRecord} record */
function templateOf(record) {
  const predicate = PREDICATES.get(record.action) ?? `did this: ${inWords(record.action)}`;
  const isPlain = !predicate.includes("{") && PREDICATES.has(record.action);
  const complements = COMPLEMENTS.filter(([name]) => isPlain && record[name] !== undefined);
  const times = record.count === undefined ? "" : ` ${several(record.count, "more time")}`;
  return `${record.hard ? "permanently " : ""}${predicate}${times}${complements.map(([, words]) => words).join("")}${CAUSES[record.with] ?? ""}`;
}

/** @param {AuditRecord} record @param {string} name */
function member(record, name) {
  const value = record[name];
  if (value === undefined) return "…";
  return SUBJECTS.includes(name) ? h("a", { href: address(["audit"], { subject: value }), title: "Show only this subject" }, String(value)) : String(value);
}

/** Its names lead to the records that have them too. @param {AuditRecord} record */
export const sentence = (record) => [actor(record.user), " ", templateOf(record).split(/[{}]/).map((part, i) => (i % 2 === 0 ? part : member(record, part))), "."];

/** The members that its sentence leaves out. @param {AuditRecord} record */
export function details(record) {
  const said = ["action", "user", "time", "hard", "with", "count", ...templateOf(record).split(/[{}]/).filter((_, i) => i % 2 === 1)];
  return Object.entries(record).filter(([name, value]) => !said.includes(name) && value?.length !== 0).map(([name, value]) =>
    `${inWords(name)}: ${[value].flat().map((each) => (typeof each === "string" ? each : JSON.stringify(each))).join(", ")}`).join(" · ");
}
