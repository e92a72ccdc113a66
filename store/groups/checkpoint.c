#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/bdb/tables/streams.h"
#include "store/events/event.h"
#include "store/events/protobuf.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"

struct slice
checkpoint_stream(char out[STREAM_MAX_NAME], const struct subscription_key *k)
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
	return MESSAGE_POSITION(place);
}

enum err
checkpoint_find(struct handling *h, int64_t *place)
{
	struct message_block b;
	enum err e = tbl_messages_next(h->tx, &h->key, 0, &b);

	*place = e == ERR_OK ? b.messages[0].place : h->sub.next;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
checkpoint_is_due(struct handling *h, bool *is_due)
{
	const struct subscription *s = &h->sub;
	const int64_t *n = s->settings.numbers;
	int64_t place, age = h->now - s->checkpoint_ms;
	enum err e;

	*is_due = false;
	if (n[SUBSCRIPTION_AS_KURRENTDB] && n[SUBSCRIPTION_STORED_AFTER] == 0)
		return ERR_OK; /* there, 0 means never */
	if (s->finished == 0 || s->finished < n[SUBSCRIPTION_STORED_LEAST] ||
	    (age >= 0 && age < n[SUBSCRIPTION_STORED_AFTER]))
		return ERR_OK;
	e = checkpoint_find(h, &place);
	*is_due = e == ERR_OK && place > s->checkpoint;
	return e;
}

int64_t
checkpoint_remaining(const struct handling *h)
{
	int64_t most = h->sub.settings.numbers[SUBSCRIPTION_STORED_MOST];

	return (most > 0 ? most : 1) - h->sub.finished;
}

/* If somebody has deleted the stream for good, the group goes on without it. */
static enum err
append_json(struct handling *h, struct slice stream, const char *type,
    struct slice json)
{
	struct event ev = {
	    .type = slice_str(type), .data = json, .flags = EVENT_DATA_IS_JSON};
	enum err unused;

	guid_random(&ev.id);
	h->task->wrote_checkpoint = true;
	return handling_append(h, stream, &ev, &unused);
}

enum err
checkpoint_prepare(struct handling *h)
{
	char raw[STREAM_MAX_NAME], raw_meta[STREAM_MAX_META_NAME];
	struct slice name = checkpoint_stream(raw, &h->key);
	struct stream_record unused;
	enum err e;

	if (name.n == 0)
		return ERR_OK;
	name = name_meta(raw_meta, name);
	if ((e = tbl_streams_get(h->tx, name, &unused)) != ERR_NO_STREAM)
		return e;
	return append_json(
	    h, name, "$metadata", slice_str("{\"$maxCount\":2}"));
}

enum err
checkpoint_write(struct handling *h)
{
	char raw[STREAM_MAX_NAME], text[CHECKPOINT_TEXT_SIZE],
	    json[CHECKPOINT_TEXT_SIZE + 2];
	struct slice name = checkpoint_stream(raw, &h->key);
	int64_t place;
	enum err e = checkpoint_find(h, &place);

	if (e != ERR_OK || place <= h->sub.checkpoint)
		return e;
	if (h->sub.checkpoint_ms == 0)
		e = checkpoint_prepare(h);
	h->sub.checkpoint = place;
	h->sub.checkpoint_ms = h->now;
	h->sub.finished = 0;
	h->is_changed = true;
	if (e != ERR_OK || name.n == 0)
		return e;
	snprintf(json, sizeof(json), "\"%s\"",
	    checkpoint_print(text, h->origin.name, place - 1));
	return append_json(h, name, "$SubscriptionCheckpoint", slice_str(json));
}

enum err
checkpoint_delete(struct handling *h)
{
	char raw[STREAM_MAX_NAME];
	struct slice name = checkpoint_stream(raw, &h->key);
	struct stream unused;
	enum err e =
	    name.n == 0 ? ERR_NO_STREAM : stream_lookup(h->tx, name, &unused);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	h->task->wrote_checkpoint = true;
	return handling_delete_stream(h, name);
}
