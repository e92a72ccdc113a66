#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "store/bdb/tables/streams.h"
#include "store/events/event_record.h"
#include "store/events/protobuf.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"
#include "store/write/append.h"
#include "store/write/appended_checkpoint.h"
#include "store/write/rows.h"

struct slice
checkpoint_stream(char out[STREAM_MAX_NAME], const struct group_key *k)
{
	int n = snprintf(out, STREAM_MAX_NAME,
	    "$persistentsubscription-%.*s-checkpoint", (int)k->n, k->raw);

	return slice(out, n < STREAM_MAX_NAME ? (size_t)n : 0);
}

char *
checkpoint_print(
    char out[CHECKPOINT_TEXT_SIZE], struct slice stream, int64_t place)
{
	if (slice_is(stream, "$all"))
		snprintf(out, CHECKPOINT_TEXT_SIZE, "C:%" PRIu64 "/P:%" PRIu64,
		    checkpoint_position(place), checkpoint_position(place));
	else
		snprintf(out, CHECKPOINT_TEXT_SIZE, "%" PRId64, place);
	return out;
}

uint64_t
checkpoint_position(int64_t place)
{
	return WIRE_POSITION(place);
}

enum err
checkpoint_find(struct open_group *g, int64_t *place)
{
	struct message_block b;
	enum err e = tbl_messages_next(g->tx, &g->key, 0, &b);

	*place = e == ERR_OK ? b.messages[0].place : g->rec.next;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
checkpoint_is_due(struct open_group *g, bool *is_due)
{
	const struct group_record *s = &g->rec;
	const int64_t *n = s->settings.numbers;
	int64_t place, age = g->now - s->checkpoint_ms;
	enum err e;

	*is_due = false;
	if (n[GROUP_AS_KURRENTDB] && n[GROUP_CHECKPOINT_AFTER] == 0)
		return ERR_OK; /* there, 0 means never */
	if (s->finished == 0 || s->finished < n[GROUP_CHECKPOINT_MIN] ||
	    (age >= 0 && age < n[GROUP_CHECKPOINT_AFTER]))
		return ERR_OK;
	e = checkpoint_find(g, &place);
	*is_due = e == ERR_OK && place > s->checkpoint;
	return e;
}

int64_t
checkpoint_remaining(const struct open_group *g)
{
	int64_t max = g->rec.settings.numbers[GROUP_CHECKPOINT_MAX];

	return (max > 0 ? max : 1) - g->rec.finished;
}

/* If the stream has been hard-deleted, the group continues without it. */
static enum err
append_json(struct open_group *g, struct slice stream, const char *type,
    struct slice json)
{
	struct event ev = {
	    .type = slice_str(type), .data = json, .flags = EVENT_DATA_IS_JSON};
	enum err unused;

	guid_random(&ev.id);
	g->task->wrote_checkpoint = true;
	return append_as_server(g->batch, stream, &ev, &unused);
}

enum err
checkpoint_prepare(struct open_group *g)
{
	char raw[STREAM_MAX_NAME], raw_meta[STREAM_MAX_META_NAME];
	struct slice name = checkpoint_stream(raw, &g->key);
	struct stream_record unused;
	enum err e;

	if (name.n == 0)
		return ERR_OK;
	name = name_meta(raw_meta, name);
	if ((e = tbl_streams_get(g->tx, name, &unused)) != ERR_NO_STREAM)
		return e;
	return append_json(
	    g, name, "$metadata", slice_str("{\"$maxCount\":2}"));
}

enum err
checkpoint_write(struct open_group *g)
{
	char raw[STREAM_MAX_NAME], text[CHECKPOINT_TEXT_SIZE],
	    json[CHECKPOINT_TEXT_SIZE + 2];
	struct slice name = checkpoint_stream(raw, &g->key);
	int64_t place;
	enum err e = checkpoint_find(g, &place);

	if (e != ERR_OK || place <= g->rec.checkpoint)
		return e;
	if (g->rec.checkpoint_ms == 0)
		e = checkpoint_prepare(g);
	g->rec.checkpoint = place;
	g->rec.checkpoint_ms = g->now;
	g->rec.finished = 0;
	g->is_changed = true;
	if (e != ERR_OK || name.n == 0)
		return e;
	snprintf(json, sizeof(json), "\"%s\"",
	    checkpoint_print(text, g->feed.name, place - 1));
	return append_json(g, name, "$SubscriptionCheckpoint", slice_str(json));
}

enum err
checkpoint_delete(struct open_group *g)
{
	char raw[STREAM_MAX_NAME];
	struct slice name = checkpoint_stream(raw, &g->key);
	struct stream unused;
	enum err e =
	    name.n == 0 ? ERR_NO_STREAM : stream_lookup(g->tx, name, &unused);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	g->task->wrote_checkpoint = true;
	return group_delete_stream(g, name);
}

/* Divide the names as the group does; if there is none, at the first "::". */
static enum err
name_group(struct txn *tx, const struct append *a, struct task *t)
{
	const struct slice both = appended_checkpoint_group(a);
	const char *colons = memmem(both.p, both.n, "::", 2);
	struct group_record unused;
	struct group_key k;
	enum err e = parked_parse_sibling(a->stream, "-checkpoint", &k)
			 ? tbl_groups_get(tx, &k, &unused)
			 : ERR_NO_EVENT;

	t->stream = slice(
	    both.p, e == ERR_OK ? k.stream_len : (size_t)(colons - both.p));
	t->name = slice_from(both, t->stream.n + 2);
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

static void
refuse(struct append *a, enum checkpoint_fault fault)
{
	a->outcome = ERR_INVALID;
	a->first = fault;
}

enum err
checkpoint_obey(struct append *a, struct append_batch *batch, bool is_dry_run)
{
	struct task t = {.kind = TASK_REPOSITION,
	    .who = a->who,
	    .to.kind = REPOSITION_CHECKPOINT};
	bool is_checkpoint;
	enum err e = name_group(batch->rows->tx, a, &t);

	if (e != ERR_OK)
		return e;
	is_checkpoint = appended_checkpoint_place(a, t.stream, &t.to.value);
	if (!is_checkpoint) /* rights come first, and the group's absence */
		t.to.kind = REPOSITION_END;
	if ((e = task_apply(&t, batch, is_dry_run || !is_checkpoint)) != ERR_OK)
		return e;
	if (t.outcome == ERR_DENIED || t.outcome == ERR_BEHIND)
		a->outcome = t.outcome;
	else if (t.outcome == ERR_GROUP_SETTINGS)
		refuse(a, CHECKPOINT_OUT_OF_RANGE);
	else if (t.outcome != ERR_OK)
		refuse(a, CHECKPOINT_NO_GROUP);
	else if (!is_checkpoint)
		refuse(a, CHECKPOINT_MALFORMED);
	return ERR_OK;
}
