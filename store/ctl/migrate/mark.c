#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/accounts/own_event.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/json.h"
#include "store/base/json_string.h"
#include "store/base/log.h"
#include "store/bdb/tbl_streams.h"
#include "store/ctl/address.h"
#include "store/ctl/args.h"
#include "store/ctl/migrate/choice.h"
#include "store/ctl/migrate/mark.h"
#include "store/ctl/migrate/source.h"
#include "store/node/run.h"
#include "store/upkeep/import_batch.h"

#define MARK_METADATA "{\"$maxCount\":1}" /* scavenging removes older ones */

static enum err
read_place(struct ctl_mark *m, struct store *st)
{
	struct buf data = {0};
	enum err e = own_event_read(st, slice_str(m->stream), &data, NULL);
	struct json_value all, place;

	m->is_there = e == ERR_OK;
	if (e == ERR_OK && json_parse(&all, buf_slice(&data), NULL)) {
		place = json_member(all, "place");
		if (place.kind == JSON_STRING &&
		    place.text.n - 2 < sizeof(m->place))
			snprintf(m->place, sizeof(m->place), "%.*s",
			    (int)(place.text.n - 2), place.text.p + 1);
	}
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * The values of --stream, as part of a mark's name.  Version 0.3 missed the
 * names that had a blank beside them, so its marks for such lists do not count.
 */
static char *
describe_streams(const struct ctl_args *args)
{
	char *text = xstrdup(""), *longer;
	const char *value;
	size_t i;

	for (i = 0; i < args->nstreams; i++) {
		value = args->streams[i];
		longer = xasprintf("%s %s%s", text,
		    strpbrk(value, " \t\r\n") == NULL ? "" : "list ", value);
		free(text);
		text = longer;
	}
	return text;
}

static char *
name_stream(const char *url, const struct ctl_args *args)
{
	const char *since = args->since, *why;
	char id[GUID_TEXT_LEN + 1], *streams = describe_streams(args);
	struct guid guid;
	char *name = xasprintf(CTL_CHOICE_MARKS "%s%s%s%s", url, streams,
	    since == NULL ? "" : " since ", since == NULL ? "" : since);

	free(streams);
	if (name_check(slice_str(name), &why))
		return name;
	guid_from_name(&guid, slice_str(name));
	guid_print(id, &guid);
	free(name);
	return xasprintf(CTL_CHOICE_MARKS "%s", id);
}

/* Take the mark of this URL if it is the first, or has come farther. */
static enum err
take_better(struct ctl_mark *m, struct store *st, const char *url,
    const struct ctl_args *args)
{
	struct ctl_mark found = {.stream = name_stream(url, args)};
	enum err e = read_place(&found, st);

	if (m->stream != NULL &&
	    ctl_source_way(found.place) <= ctl_source_way(m->place)) {
		free(found.stream);
		return e;
	}
	free(m->stream);
	*m = found;
	return e;
}

/* By HTTP the URL counts as it was typed, so each way to type it is tried. */
enum err
ctl_mark_read(struct ctl_mark *m, struct store *st, const struct ctl_address *a,
    const struct ctl_args *args)
{
	const char *const schemes[] = {a->has_tls ? "https://" : "http://",
	    a->has_tls ? "http://" : "https://", ""};
	const size_t ways = 2 * sizeof(schemes) / sizeof(schemes[0]);
	enum err e = ERR_OK;
	char *url;
	size_t i;

	*m = (struct ctl_mark){0};
	if (a->url != NULL)
		return take_better(m, st, a->url, args);
	for (i = 0; i < a->n * ways && e == ERR_OK; i++) {
		url = xasprintf("%s%s%s", schemes[i % ways / 2],
		    a->nodes[i / ways], i % 2 == 0 ? "" : "/");
		e = take_better(m, st, url, args);
		free(url);
	}
	return e;
}

/* A tbl_streams_each_f that looks at one stream alone. */
static enum err
quote_if_mark(void *quoted, struct slice name, const struct stream_record *r)
{
	(void)r;
	if (!slice_starts(name, CTL_CHOICE_MARKS))
		return ERR_NO_STREAM;
	log_quote(quoted, slice_from(name, strlen(CTL_CHOICE_MARKS)));
	return ERR_TAKEN;
}

static enum err
find_any(struct txn *tx, void *quoted)
{
	struct tbl_streams_walk walk = {.after = slice_str(CTL_CHOICE_MARKS),
	    .each = quote_if_mark,
	    .arg = quoted};

	return tbl_streams_each(tx, &walk);
}

void
ctl_mark_tell(const struct ctl_mark *m, struct store *st)
{
	char quoted[LOG_QUOTE_SIZE];

	if (!m->is_there && run_read(st, find_any, quoted) == ERR_TAKEN)
		printf("an earlier run read %s; this run has a different host, "
		       "port or selection of events,\n"
		       "so it reads from the start and skips events that are "
		       "already here\n",
		    quoted);
}

/* Have a batch write an event behind the stream's last one. */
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
ctl_mark_add(struct ctl_mark *m, struct import_batch *b)
{
	char *meta = xasprintf("$$%s", m->stream);
	char *data = xasprintf("{\"place\":\"%s\"}", m->place);
	enum err e = ERR_OK;

	if (!m->is_there)
		e = add_event(b, meta, "$metadata", MARK_METADATA);
	m->is_there = true;
	if (e == ERR_OK)
		e = add_event(b, m->stream, "$moved", data);
	free(data);
	free(meta);
	return e;
}
