#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "lib/node_client/address.h"
#include "migrate/checkpoint.h"
#include "migrate/context.h"
#include "migrate/options.h"
#include "migrate/selection.h"
#include "migrate/sources/source.h"
#include "store/accounts/own_event.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/import/batch.h"
#include "store/process/transaction.h"

#define METADATA "{\"$maxCount\":1}" /* scavenging removes older ones */

static enum err
read_cursor(struct migrate_checkpoint *m, struct store *st)
{
	struct buf data = {0};
	enum err e = own_event_read(st, slice_str(m->stream), &data, NULL);
	struct json_value all, cursor;

	m->exists = e == ERR_OK;
	if (e == ERR_OK && json_parse(&all, buf_slice(&data), NULL)) {
		cursor = json_member(all, "place");
		if (cursor.kind == JSON_KIND_STRING &&
		    cursor.text.n - 2 < sizeof(m->cursor))
			snprintf(m->cursor, sizeof(m->cursor), "%.*s",
			    (int)(cursor.text.n - 2), cursor.text.p + 1);
	}
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * The values of --stream, as part of a checkpoint's name.  Version 0.3 missed
 * the names that had a blank beside them, so its checkpoints for such lists do
 * not count.
 */
static char *
describe_streams(const struct migrate_options *options)
{
	char *text = xstrdup(""), *longer;
	const char *value;
	size_t i;

	for (i = 0; i < options->nstreams; i++) {
		value = options->streams[i];
		longer = xasprintf("%s %s%s", text,
		    strpbrk(value, " \t\r\n") == NULL ? "" : "list ", value);
		free(text);
		text = longer;
	}
	return text;
}

static char *
name_stream(const char *url, const struct migrate_options *options)
{
	const char *since = options->since, *why;
	char id[GUID_TEXT_LEN + 1], *streams = describe_streams(options);
	struct guid guid;
	char *name = xasprintf(SELECTION_CHECKPOINTS "%s%s%s%s", url, streams,
	    since == NULL ? "" : " since ", since == NULL ? "" : since);

	free(streams);
	if (name_check(slice_str(name), &why))
		return name;
	guid_from_name(&guid, slice_str(name));
	guid_print(id, &guid);
	free(name);
	return xasprintf(SELECTION_CHECKPOINTS "%s", id);
}

/* A body for transaction_read(). */
static enum err
read_from_move(struct txn *tx, void *checkpoint)
{
	struct migrate_checkpoint *m = checkpoint;
	struct move move;
	enum err e = tbl_move_get(tx, &move);

	if (e == ERR_OK && strcmp(move.source, m->stream) == 0) {
		m->exists = m->is_in_move = true;
		memcpy(m->cursor, move.checkpoint, sizeof(m->cursor));
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Keep this URL's checkpoint if it is the first, or is further ahead. */
static enum err
keep_furthest(struct migrate_checkpoint *m, struct store *st, const char *url,
    const struct migrate_options *options)
{
	struct migrate_checkpoint found = {.stream = name_stream(url, options)};
	enum err e = read_cursor(&found, st);

	if (e == ERR_OK && !found.exists)
		e = transaction_read(st, read_from_move, &found);
	if (m->stream != NULL && migrate_source_offset(found.cursor) <=
				     migrate_source_offset(m->cursor)) {
		free(found.stream);
		return e;
	}
	free(m->stream);
	*m = found;
	return e;
}

/* By HTTP the URL counts as it was typed, so each way to type it is tried. */
static enum err
read_by_address(struct migrate_checkpoint *m, struct store *st,
    const struct ctl_address *a, const struct migrate_options *options)
{
	const char *const schemes[] = {a->has_tls ? "https://" : "http://",
	    a->has_tls ? "http://" : "https://", ""};
	const size_t variants = 2 * ARRAY_SIZE(schemes);
	enum err e = ERR_OK;
	char *url;
	size_t i;

	if (a->url != NULL)
		return keep_furthest(m, st, a->url, options);
	for (i = 0; i < a->n * variants && e == ERR_OK; i++) {
		url = xasprintf("%s%s%s", schemes[i % variants / 2],
		    a->nodes[i / variants], i % 2 == 0 ? "" : "/");
		e = keep_furthest(m, st, url, options);
		free(url);
	}
	return e;
}

/* A tbl_streams_each_f that looks at one stream alone. */
static enum err
quote_if_checkpoint(
    void *quoted, struct slice name, const struct stream_record *r)
{
	(void)r;
	if (!slice_starts(name, SELECTION_CHECKPOINTS))
		return ERR_NO_STREAM;
	log_quote(quoted, slice_from(name, strlen(SELECTION_CHECKPOINTS)));
	return ERR_TAKEN;
}

static enum err
find_earlier(struct txn *tx, void *checkpoint)
{
	struct migrate_checkpoint *m = checkpoint;
	struct tbl_streams_walk walk = {
	    .after = slice_str(SELECTION_CHECKPOINTS),
	    .each = quote_if_checkpoint,
	    .arg = m->earlier};
	struct move move;
	enum err e = tbl_streams_each(tx, &walk);

	m->was_renumbered = e == ERR_TAKEN;
	if ((e == ERR_OK || e == ERR_NO_STREAM) &&
	    (e = tbl_move_get(tx, &move)) == ERR_OK) {
		m->has_same_numbers = move.renumbered == 0;
		quote_if_checkpoint(m->earlier, slice_str(move.source), NULL);
	}
	return e == ERR_TAKEN || e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
migrate_checkpoint_read(struct migrate_checkpoint *m,
    const struct migrate_context *c, const struct ctl_address *a,
    const struct migrate_options *options)
{
	char *selection = name_stream("", options);
	enum err e;

	*m = (struct migrate_checkpoint){0};
	e = c->folder != NULL ? keep_furthest(m, c->store, c->folder, options)
			      : read_by_address(m, c->store, a, options);
	guid_from_name(&m->selection, slice_str(selection));
	free(selection);
	return e == ERR_OK ? transaction_read(c->store, find_earlier, m) : e;
}

struct guid
migrate_checkpoint_mark(const struct migrate_checkpoint *m)
{
	struct guid id = {{0}};

	if (!m->is_in_move && m->stream != NULL)
		guid_from_name(&id, slice_str(m->stream));
	return id;
}

void
migrate_checkpoint_describe(
    const struct migrate_checkpoint *m, struct move *move)
{
	move->end = m->end;
	move->selection = m->selection;
	snprintf(move->checkpoint, sizeof(move->checkpoint), "%s", m->cursor);
	snprintf(move->source, sizeof(move->source), "%s", m->stream);
}

void
migrate_checkpoint_warn(const struct migrate_checkpoint *m)
{
	if (!m->exists && m->earlier[0] != '\0')
		printf("an earlier run read %s; this run has a different host, "
		       "port or selection of events,\n"
		       "so it reads from the start and skips events that are "
		       "already here\n",
		    m->earlier);
}

/* Have a batch write an event after the stream's last one. */
static enum err
add_event(struct import_batch *b, const char *stream, const char *type,
    const char *data)
{
	struct event_line l = {.stream = slice_str(stream),
	    .event = {.number = EVENT_NUMBER_NONE,
		.created = clock_now_ticks(),
		.flags = EVENT_DATA_IS_JSON,
		.type = slice_str(type),
		.data = slice_str(data)}};

	guid_random(&l.event.id);
	return import_batch_add(b, &l, 0, false);
}

enum err
migrate_checkpoint_add(struct migrate_checkpoint *m, struct import_batch *b)
{
	char *meta = xasprintf("$$%s", m->stream);
	char *data = xasprintf("{\"place\":\"%s\"}", m->cursor);
	enum err e = ERR_OK;

	if (!m->exists || !m->was_renumbered)
		e = add_event(b, meta, "$metadata", METADATA);
	m->exists = m->was_renumbered = true;
	if (e == ERR_OK)
		e = add_event(b, m->stream, "$moved", data);
	free(data);
	free(meta);
	return e;
}
