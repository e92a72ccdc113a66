#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/identity.h"
#include "store/access/case_sensitivity.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/audit/record.h"
#include "store/events/derived_name.h"
#include "store/events/name.h"
#include "store/groups/change.h"
#include "store/groups/change_audit.h"
#include "store/groups/checkpoint.h"
#include "store/write/rows.h"

static const char *const group_actions[] = {
    [TASK_CREATE] = "GroupCreated",
    [TASK_CHANGE] = "GroupChanged",
    [TASK_DELETE] = "GroupDeleted",
    [TASK_REPLAY] = "ParkedReplayed",
    [TASK_DISCARD] = "ParkedDiscarded",
    [TASK_REPLAY_ONE] = "ParkedReplayed",
    [TASK_DISCARD_ONE] = "ParkedDiscarded",
    [TASK_PAUSE] = "GroupPaused",
    [TASK_RESUME] = "GroupResumed",
    [TASK_REPOSITION] = "GroupRepositioned",
    [TASK_RESTART] = "GroupRestarted",
};

static bool
is_client(const struct identity *who)
{
	return !identity_is_server(who) && !identity_is_projection(who) &&
	       !slice_is(identity_login(who), IDENTITY_PROJECTOR);
}

/* A sidecar's login would tell a reader of the log nothing. */
static struct slice
user_of(const struct identity *who)
{
	const struct slice login = identity_login(who);

	return slice_is(login, IDENTITY_PROJECTOR) ? slice_str(AUDIT_NODE)
						   : login;
}

/*
 * Whether it deletes a projection's output, or may hide some after a reset.
 * States are left out: they always go, and each transient projection has some.
 */
static bool
may_remove_output(const struct append *a)
{
	const bool is_meta = name_is_meta(a->stream);

	if (!audit_is_enabled() || identity_is_server(a->who) ||
	    is_client(a->who) ||
	    !(append_is_deletion(a) || (is_meta && a->n > 0)))
		return false;
	return identity_is_projection(a->who) ||
	       slice_starts(is_meta ? name_base(a->stream) : a->stream,
		   DERIVED_OUTPUT_PREFIX);
}

/* NULL: it is no client's, or leaves no record. */
static const char *
action_of_append(const struct append *a)
{
	if (!audit_is_enabled() || a->kind == APPEND_CONDITION ||
	    !is_client(a->who))
		return NULL;
	if (append_is_deletion(a))
		return "StreamDeleted";
	if (!name_is_system(a->stream) || a->n == 0)
		return NULL;
	if (name_is_meta(a->stream))
		return "MetadataChanged";
	if (policies_are_in(a->stream))
		return "PoliciesChanged";
	if (defaults_are_in(a->stream) ||
	    slice_is(a->stream, CASE_SENSITIVITY_STREAM))
		return "SettingsChanged";
	return name_is_reserved(a->stream) ? "SystemStreamWritten" : NULL;
}

bool
change_is_audited(const struct change *c)
{
	const struct task *t = c->tasks;
	const struct append *a;

	if (c->appends == NULL)
		return audit_is_enabled() && task_is_management(t->kind) &&
		       (is_client(t->who) ||
			   (t->kind == TASK_DELETE &&
			       name_is_connector_group(t->stream, t->name)));
	for (a = c->appends; a != NULL; a = a->next)
		if (a->audit.n > 0 || action_of_append(a) != NULL ||
		    may_remove_output(a))
			return true;
	return false;
}

static enum err
append_record(struct append_batch *batch, struct slice record)
{
	struct event ev = {.data = record, .flags = EVENT_DATA_IS_JSON};
	char type[AUDIT_TYPE_SIZE];
	enum err outcome;

	if (!audit_event_type(type, record))
		return ERR_CORRUPT;
	ev.type = slice_str(type);
	guid_random(&ev.id);
	return append_as_server(
	    batch, slice_str(NAME_OF_AUDIT_LOG), &ev, &outcome);
}

static enum err
record_action(struct append_batch *batch, const char *action,
    const struct identity *who, json_t *details)
{
	char *record = audit_print(action, user_of(who), details);
	const enum err e = append_record(batch, slice_str(record));

	free(record);
	return e;
}

static json_t *
limit_if_set(int64_t limit)
{
	return limit > 0 ? json_integer(limit) : NULL;
}

/* Only what the server acts on: the rest of the metadata is the user's data. */
static json_t *
describe_metadata(const struct target *t)
{
	const struct settings *s = &t->record.settings;

	return json_pack("{so so* so* so* so*}", "stream",
	    audit_stream_name(t->name), "acl",
	    json_loadb(s->acl.p, s->acl.n, JSON_ALLOW_NUL, NULL), "maxCount",
	    limit_if_set(s->max_count), "maxAge", limit_if_set(s->max_age),
	    "truncateBefore", limit_if_set(s->truncate_before));
}

static enum err
audit_removed_output(const struct append *a, struct append_batch *batch)
{
	struct target base;
	enum err e;

	if (append_is_deletion(a))
		return record_action(batch, "StreamDeleted", a->who,
		    json_pack("{so sb ss}", "stream",
			audit_stream_name(a->stream), "hard",
			a->kind == APPEND_HARD_DELETE, "with", "projection"));
	e = target_load(batch->rows->tx, &base, name_base(a->stream));
	if (e != ERR_OK || base.record.settings.truncate_before <= 0)
		return e;
	return record_action(batch, "StreamTruncated", a->who,
	    json_pack("{so sI ss}", "stream", audit_stream_name(base.name),
		"truncateBefore",
		(json_int_t)base.record.settings.truncate_before, "with",
		"projection"));
}

static enum err
audit_append(const struct append *a, struct append_batch *batch)
{
	const char *action = action_of_append(a);
	struct target base;
	json_t *details;
	enum err e;

	if (may_remove_output(a))
		return audit_removed_output(a, batch);
	if (action == NULL)
		return a->audit.n > 0 ? append_record(batch, a->audit) : ERR_OK;
	if (append_is_deletion(a))
		details =
		    json_pack("{so sb}", "stream", audit_stream_name(a->stream),
			"hard", a->kind == APPEND_HARD_DELETE);
	else if (!name_is_meta(a->stream))
		details =
		    json_pack("{so sI}", "stream", audit_stream_name(a->stream),
			"number", (json_int_t)a->last);
	else if ((e = target_load(
		      batch->rows->tx, &base, name_base(a->stream))) == ERR_OK)
		details = describe_metadata(&base);
	else
		return e;
	return record_action(batch, action, a->who, details);
}

/* A stream that has gone with a group, unless it has never had an event. */
static enum err
audit_group_stream(
    const struct task *t, struct append_batch *batch, struct slice stream)
{
	struct target gone;
	enum err e;

	if (stream.n == 0)
		return ERR_OK;
	e = target_load(batch->rows->tx, &gone, stream);
	if (e != ERR_OK || gone.record.last < 0)
		return e;
	return record_action(batch, "StreamDeleted", t->who,
	    json_pack("{so sb ss so}", "stream", audit_stream_name(stream),
		"hard", false, "with", "group", "group", audit_text(t->name)));
}

static enum err
audit_group_streams(struct task *t, struct append_batch *batch)
{
	const enum err e = audit_group_stream(t, batch, task_parked_stream(t));
	char name[STREAM_MAX_NAME];
	struct group_key key;

	if (e != ERR_OK || !t->wrote_checkpoint ||
	    !group_key_make(&key, t->stream, t->name))
		return e;
	return audit_group_stream(t, batch, checkpoint_stream(name, &key));
}

static json_t *
describe_group(const struct task *t)
{
	const struct group_settings *s = &t->settings;
	json_t *details = json_pack("{so so so*}", "stream",
	    audit_stream_name(t->stream), "group", audit_text(t->name), "acl",
	    json_loadb(s->acl, s->acl_len, JSON_ALLOW_NUL, NULL));

	if (name_is_connector_group(t->stream, t->name))
		json_object_update_new(details,
		    json_pack("{so ss*}", "connector",
			audit_text(slice_from(
			    t->name, strlen(NAME_OF_CONNECTOR_GROUPS))),
			"with", is_client(t->who) ? NULL : "connector"));
	return details;
}

/* A long replay takes many steps, and its last one is recorded. */
static enum err
audit_task(struct task *t, struct append_batch *batch)
{
	enum err e;

	if (t->has_more)
		return ERR_OK;
	e = record_action(
	    batch, group_actions[t->kind], t->who, describe_group(t));
	return e == ERR_OK && t->kind == TASK_DELETE
		   ? audit_group_streams(t, batch)
		   : e;
}

enum err
change_audit_write(const struct change *c, struct append_batch *batch)
{
	const struct append *a;
	enum err e = ERR_OK;

	if (c->appends == NULL)
		return audit_task(c->tasks, batch);
	for (a = c->appends; a != NULL && e == ERR_OK; a = a->next)
		e = audit_append(a, batch);
	return e;
}
