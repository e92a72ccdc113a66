#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/identity.h"
#include "store/access/case_sensitivity.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/audit/record.h"
#include "store/events/name.h"
#include "store/groups/change.h"
#include "store/groups/change_audit.h"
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

/* NULL: it leaves no record. */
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
		       is_client(t->who);
	for (a = c->appends; a != NULL; a = a->next)
		if (a->audit.n > 0 || action_of_append(a) != NULL)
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
	char *record = audit_print(action, identity_login(who), details);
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
audit_append(const struct append *a, struct append_batch *batch)
{
	const char *action = action_of_append(a);
	struct target base;
	json_t *details;
	enum err e;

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

/* A long replay takes many steps, and its last one is recorded. */
static enum err
audit_task(const struct task *t, struct append_batch *batch)
{
	const struct group_settings *s = &t->settings;

	if (t->has_more)
		return ERR_OK;
	return record_action(batch, group_actions[t->kind], t->who,
	    json_pack("{so so so*}", "stream", audit_stream_name(t->stream),
		"group", audit_text(t->name), "acl",
		json_loadb(s->acl, s->acl_len, JSON_ALLOW_NUL, NULL)));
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
