#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/json/object.h"
#include "lib/shell_word.h"
#include "store/audit/record.h"
#include "store/problems/problems.h"

/* A byte that is no UTF-8 becomes three. */
#define MAX_NAME_BYTES  350
#define MAX_CAUSE_BYTES 500

#define START_PROJECTOR                                                        \
	"With the package, run `systemctl restart rill-projector`. Otherwise " \
	"restart rill, and check that it has no --no-projector; with "         \
	"KurrentDB's settings it needs --run-projections=All."

/* In the advice, NAME and STREAM stand for those of the problem. */
static const struct kind_row {
	const char *name;
	bool is_critical;
	const char *label; /* NULL: it has no names */
	const char *summary, *advice;
} kinds[PROBLEM_KINDS] = {
    [PROBLEM_AGENT_SILENT] = {"agent_silent", true, NULL,
	"The agent does not report, so other problems may be missing here.",
	"If a long job is shown, let it finish. Otherwise read the agent's "
	"last lines in the log, and restart the node; with the package, run "
	"`systemctl restart rill-agent`."},
    [PROBLEM_NOT_SERVING] = {"not_serving", true, NULL,
	"The node does not answer requests.",
	"Restart rill; with the package, restart the web server, and "
	"rill-gateway if you use it. If the node serves at another address, "
	"correct \"url\" in rill.json."},
    [PROBLEM_CHECK_FAILED] = {"check_failed", true, "part",
	"A part of the store cannot be checked, so its problems are missing "
	"here.",
	"If this lasts, run `rillctl verify`."},
    [PROBLEM_DAMAGED] = {"damaged", true, NULL,
	"A file with events is damaged.",
	"A cluster mends it once another member can be reached. A lone node "
	"does so if its continuous backup has the file; otherwise stop it and "
	"run `rillctl repair`."},
    [PROBLEM_DISK_NEARLY_FULL] = {"disk_nearly_full", true, NULL,
	"The disk is nearly full, and appends fail when it is full.",
	"Free up space or enlarge the volume. `rillctl scavenge` removes "
	"deleted and expired events."},
    [PROBLEM_LOCKS_LOCAL] = {"locks_local", true, NULL,
	"Other machines do not see this node's locks, so a second node could "
	"corrupt the store.",
	"Stop the node, and mount its volume without that option. NFS 4.1 "
	"needs no other service for locks."},
    [PROBLEM_CONFLICT] = {"conflict", true, NULL,
	"Nodes hold different histories, and you must choose one.",
	"On the node that does not serve, `rillctl rebuild-cluster --force` "
	"makes its store the cluster's, and `rillctl rejoin` sets it aside and "
	"joins the others."},
    [PROBLEM_NO_ROLE] = {"no_role", true, NULL,
	"This node is neither master nor replica.",
	"If it is copying the store, let it finish. Otherwise start the nodes "
	"that `rillctl cluster` shows as missing, or repair the network."},
    [PROBLEM_STALLED] = {"stalled", true, NULL,
	"This node is behind the master and makes no progress.",
	"Check its disk, its network and the agent's log. `rillctl cluster` "
	"shows how far behind it is."},
    [PROBLEM_MEMBER_STALLED] = {"member_stalled", false, NULL,
	"Another member is behind the master and makes no progress.",
	"`rillctl cluster` shows which. Run `rillctl status` there."},
    [PROBLEM_MEMBER_UNREACHABLE] = {"member_unreachable", false, "member",
	"A member of the cluster cannot be reached.",
	"Start that node, or repair the network. If it is gone for good, "
	"correct \"nodes\" or \"size\" in rill.json. A node that rill(1) runs "
	"sees that after a restart."},
    [PROBLEM_MEMBER_DIFFERS] = {"member_differs", false, "member",
	"Another node is not set up to match this one.",
	"Give all nodes the same value, and restart each one that you change."},
    [PROBLEM_SET_ASIDE] = {"set_aside", false, NULL,
	"This node has set aside data that its store may not have, or its "
	"files from before an upgrade.",
	"`rillctl set-aside` shows it, and how to remove it."},
    [PROBLEM_BACKUP_INCOMPLETE] = {"backup_incomplete", true, NULL,
	"The continuous backup has lost an object that this node cannot "
	"replace.",
	"Bring it back from the bucket's old versions or from a copy, or "
	"restart a member that has not offloaded the segment. Stop the rule or "
	"the job that removed it."},
    [PROBLEM_BACKUP_LATE] = {"backup_late", true, NULL,
	"The continuous backup is more than a minute behind.",
	"Remove the cause, and it catches up by itself. Then check it with "
	"`rillctl backup drill`."},
    [PROBLEM_BACKUP_FAILING] = {"backup_failing", false, NULL,
	"A backup is failing.",
	"Remove the cause, and it is retried within a minute. Then check it "
	"with `rillctl backup drill`."},
    [PROBLEM_BACKUP_OFF] = {"backup_off", true, NULL,
	"This store has a continuous backup, but this node ships nothing to "
	"it.",
	"Set \"backup_url\", and restart the node. If the store should have no "
	"such backup any more, run `rillctl backup detach` on the master."},
    [PROBLEM_BACKUP_NOT_MAIN] = {"backup_not_main", true, NULL,
	"After a lost disk, this store would not come back by itself.",
	"Compare the timelines in `rillctl backup list`, and run `rillctl "
	"backup choose TIMELINE` for the original's."},
    [PROBLEM_BACKUP_SHARED] = {"backup_shared", false, NULL,
	"Another copy of this store uses its backup, and holds up purges.",
	"Start that copy with --copy, or give it a \"backup_url\" of its own. "
	"Then delete its timeline with `rillctl backup forget TIMELINE`."},
    [PROBLEM_BACKUP_OVERDUE] = {"backup_overdue", true, NULL,
	"No backup to a folder has succeeded for 26 hours.",
	"Run `rillctl backup`, and check the job that should. If this node "
	"needs no such backups any more, remove the file backed_up from its "
	"data folder."},
    [PROBLEM_BACKUP_MISPLACED] = {"backup_misplaced", true, "setting",
	"A backup, or its key, would be lost with the data folder, or before "
	"it.",
	"Stop the node, move it to another disk, and point the setting NAME "
	"there."},
    [PROBLEM_SWITCH_STOPPED] = {"switch_stopped", true, NULL,
	"Following or mirroring the other server has stopped, and needs a "
	"person.",
	"`rillctl switch status` says why, and how to go on."},
    [PROBLEM_SWITCH_SILENT] = {"switch_silent", false, NULL,
	"Following or mirroring does not report, so its lag is unknown.",
	"Check that there is a master, and read its log."},
    [PROBLEM_SWITCH_BEHIND] = {"switch_behind", false, NULL,
	"Following or mirroring the other server waits, or is far behind.",
	"`rillctl switch status` says why. It goes on by itself."},
    [PROBLEM_SWITCH_DIFFERS] = {"switch_differs", false, NULL,
	"Streams read differently here and on the other server.",
	"`rillctl switch over --dry-run` names them; after the switch, "
	"`rillctl switch back --dry-run` does."},
    [PROBLEM_CERTIFICATE_UNUSABLE] = {"certificate_unusable", true, "file",
	"A certificate has expired, or cannot be used.",
	"Write a valid certificate and its key over the old files. The node "
	"loads them without a restart."},
    [PROBLEM_CERTIFICATE_EXPIRING] = {"certificate_expiring", false, "file",
	"A certificate is about to expire.",
	"Write a new certificate and its key over the old files. The node "
	"loads them without a restart."},
    [PROBLEM_ISSUER_FAILING] = {"issuer_failing", false, "issuer",
	"The keys of an issuer cannot be refreshed, so its new tokens may be "
	"refused.",
	"Repair the provider or the way to it, and the node retries within 30 "
	"seconds. If \"issuers\" in rill.json is wrong, correct it and "
	"restart."},
    [PROBLEM_ISSUER_UNRESTRICTED] = {"issuer_unrestricted", false, "issuer",
	"An issuer also vouches for strangers, and their tokens are accepted.",
	"Give it \"required_claims\" that name your organization, or "
	"\"require_role\", in \"issuers\" in rill.json, and restart. "
	"KurrentDB's section OAuth has neither, so replace it by \"issuers\"."},
    [PROBLEM_POLICY_IGNORED] = {"policy_ignored", false, "stream",
	"A stream policy, a part of one, or the event that turns policies on "
	"or off, is ignored.",
	"Write it again with `rillctl append`, which refuses an invalid one. "
	"docs/policies.md has the streams and types."},
    [PROBLEM_JOB_FAILING] = {"job_failing", false, "background_job",
	"A background job keeps failing.",
	"Remove the cause, and the job goes on by itself. If the disk has room "
	"and works, run `rillctl verify`."},
    [PROBLEM_MESSAGES_PARKED] = {"messages_parked", false, "group",
	"A consumer group has parked messages.",
	"`rillctl parked list STREAM NAME` shows why. Fix the consumer, and "
	"run `rillctl parked replay --all STREAM NAME`."},
    [PROBLEM_GROUP_STALLED] = {"group_stalled", false, "group",
	"A consumer group is waiting for an index.",
	"`rillctl groups show STREAM NAME` has the filter. Start that index or "
	"create it again, or delete the group."},
    [PROBLEM_PROJECTION_FAULTED] = {"projection_faulted", false, "projection",
	"A projection has stopped with an error.",
	"Run `rillctl projections source NAME >p.js`, correct that file, and "
	"run `rillctl projections change NAME p.js`."},
    [PROBLEM_PROJECTION_STALLED] = {"projection_stalled", false, "projection",
	"A projection is enabled, but nothing runs it.", START_PROJECTOR},
    [PROBLEM_INDEX_STALLED] = {"index_stalled", false, "index",
	"A user-defined index is started, but nothing fills it.",
	START_PROJECTOR},
    [PROBLEM_INDEX_FAILING] = {"index_failing", false, "index",
	"A user-defined index is empty, and its functions fail.",
	"`rillctl indexes show NAME` has them; an event's data is rec.value. "
	"Run `rillctl indexes delete NAME`, and create it again."},
    [PROBLEM_CONNECTOR_MISCONFIGURED] = {"connector_misconfigured", false,
	"connector",
	"A connector has a setting without effect, or secrets that a node "
	"cannot read.",
	"Correct it with `rillctl connectors set NAME SETTING=VALUE`; an empty "
	"value removes a setting. Then run `rillctl connectors restart NAME`."},
    [PROBLEM_CONNECTOR_FAILING] = {"connector_failing", false, "connector",
	"A connector cannot deliver.",
	"Repair its destination, or correct it with `rillctl connectors set "
	"NAME SETTING=VALUE`. Then run `rillctl connectors restart NAME`."},
    [PROBLEM_CONNECTOR_STALLED] = {"connector_stalled", false, "connector",
	"A connector is started, but does not run.",
	"With the package, run `systemctl restart rill-connector`. Otherwise "
	"restart rill, and check that it has no --no-connector."},
    [PROBLEM_CONNECTOR_WARNING] = {"connector_warning", false, "connector",
	"A connector delivers, but somebody should look at it.",
	"Do what the warning says. Then run `rillctl connectors restart "
	"NAME`."},
    [PROBLEM_REBUILD_FAILING] = {"rebuild_failing", false, "connector",
	"The rebuild of a read model cannot go on; the live one is not "
	"affected.",
	"Rebuild with corrected settings, skip the event with `rillctl "
	"connectors skip NAME`, or run `rillctl connectors rebuild NAME "
	"--cancel`."},
};

/* PROBLEM_KINDS: there is none of that name. */
static enum problem_kind
find_kind(const char *name)
{
	enum problem_kind k = 0;

	while (k < PROBLEM_KINDS && strcmp(kinds[k].name, name) != 0)
		k++;
	return k;
}

/* On one line.  NULL: the text is empty. */
static json_t *
pack_text(struct slice text, size_t max)
{
	char line[MAX_CAUSE_BYTES];
	const size_t n = MIN(text.n, max);
	size_t i;

	assert(max <= sizeof(line));
	for (i = 0; i < n; i++)
		line[i] = (unsigned char)text.p[i] < ' ' ? ' ' : text.p[i];
	return n > 0 ? audit_text(slice(line, n)) : NULL;
}

void
problems_add(struct problems *list, const struct problem *p)
{
	assert(p->kind < PROBLEM_KINDS);
	assert(p->name.n == 0 || kinds[p->kind].label != NULL);
	if (list->counts[p->kind]++ >= PROBLEMS_MAX_OF_A_KIND)
		return;
	if (list->items == NULL)
		list->items = json_array();
	json_array_append_new(list->items,
	    json_pack("{ss so* so* sI so* ss*}", "kind", kinds[p->kind].name,
		"name", pack_text(p->name, MAX_NAME_BYTES), "stream",
		pack_text(p->stream, MAX_NAME_BYTES), "since",
		(json_int_t)p->since, "cause",
		pack_text(p->cause, MAX_CAUSE_BYTES), "advice", p->advice));
}

void
problems_add_item(struct problems *list, const json_t *item)
{
	const enum problem_kind k = find_kind(object_text(item, "kind"));

	if (k == PROBLEM_KINDS || list->counts[k]++ >= PROBLEMS_MAX_OF_A_KIND)
		return;
	if (list->items == NULL)
		list->items = json_array();
	json_array_append_new(list->items, json_deep_copy(item));
}

void
problems_fini(struct problems *list)
{
	json_decref(list->items);
	*list = (struct problems){0};
}

/* The member that the text's first word stands for; NULL: none. */
static const char *
find_placeholder(const char *text)
{
	if (slice_starts(slice_str(text), "NAME"))
		return "name";
	return slice_starts(slice_str(text), "STREAM") ? "stream" : NULL;
}

/*
 * Without an item, the placeholders stay.  In a command, "--" goes before a
 * name that would be taken for an option.
 */
static json_t *
fill_advice(const char *text, const json_t *item)
{
	bool has_options = true;
	struct buf b = {0};
	const char *member;
	json_t *advice;
	char *word;

	while (*text != '\0') {
		member = find_placeholder(text);
		if (member == NULL || json_object_get(item, member) == NULL) {
			has_options |= *text == '`';
			buf_add_char(&b, *text++);
			continue;
		}
		if (has_options && *object_text(item, member) == '-') {
			buf_add_str(&b, "-- ");
			has_options = false;
		}
		word = shell_word(object_text(item, member));
		buf_add_str(&b, word);
		free(word);
		text += strlen(member);
	}
	advice = buf_failed(&b) ? json_string("") : json_stringn(b.p, b.n);
	buf_fini(&b);
	return advice;
}

/* In its cause; or a connector's settings or streams' names, as closed. */
static bool
can_quote_events(const struct kind_row *k)
{
	return k == &kinds[PROBLEM_PROJECTION_FAULTED] ||
	       k == &kinds[PROBLEM_CONNECTOR_FAILING] ||
	       k == &kinds[PROBLEM_CONNECTOR_MISCONFIGURED] ||
	       k == &kinds[PROBLEM_INDEX_FAILING] ||
	       k == &kinds[PROBLEM_SWITCH_STOPPED] ||
	       k == &kinds[PROBLEM_SWITCH_BEHIND] ||
	       k == &kinds[PROBLEM_CONNECTOR_WARNING] ||
	       k == &kinds[PROBLEM_REBUILD_FAILING];
}

static json_t *
describe_item(
    const struct kind_row *k, const json_t *item, enum problem_sight sight)
{
	const json_t *named = sight >= PROBLEM_SEES_NAMES ? item : NULL;
	const bool sees_cause =
	    sight >=
	    (can_quote_events(k) ? PROBLEM_SEES_ALL : PROBLEM_SEES_NAMES);
	const char *advice = object_text(item, "advice");

	return json_pack("{ss ss ss sO* sO* so sO* so}", "kind", k->name,
	    "severity", k->is_critical ? "critical" : "warning", "summary",
	    k->summary, "name", json_object_get(named, "name"), "stream",
	    json_object_get(named, "stream"), "since",
	    object_pack_time(object_int(item, "since")), "cause",
	    sees_cause ? json_object_get(item, "cause") : NULL, "advice",
	    fill_advice(*advice != '\0' ? advice : k->advice, named));
}

static void
describe_kind(json_t *out, const struct problems *list,
    const struct kind_row *k, enum problem_sight sight)
{
	const json_t *item, *oldest = NULL;
	size_t i;

	json_array_foreach(list->items, i, item) {
		if (!object_has_text(item, "kind", k->name))
			continue;
		if (sight != PROBLEM_SEES_KINDS)
			json_array_append_new(
			    out, describe_item(k, item, sight));
		else if (oldest == NULL || object_int(item, "since") <
					       object_int(oldest, "since"))
			oldest = item;
	}
	if (oldest != NULL)
		json_array_append_new(out, describe_item(k, oldest, sight));
}

json_t *
problems_describe(const struct problems *list, enum problem_sight sight)
{
	json_t *out = json_array();
	enum problem_kind k;

	for (k = 0; k < PROBLEM_KINDS; k++)
		if (list->counts[k] > 0)
			describe_kind(out, list, &kinds[k], sight);
	return json_pack("{so}", "problems", out);
}

const char *
problem_kind_name(enum problem_kind k)
{
	return kinds[k].name;
}

const char *
problem_kind_label(const char *kind_name)
{
	const enum problem_kind k = find_kind(kind_name);

	assert(k < PROBLEM_KINDS);
	return kinds[k].label;
}
