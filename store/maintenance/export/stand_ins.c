#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/process/transaction.h"

/* In one snapshot. */
#define ROWS_AT_ONCE  16384
#define READS_AT_ONCE 2000

#define ADMINS_ONLY                                   \
	"{\"$r\":[\"$admins\"],\"$w\":[\"$admins\"]," \
	"\"$d\":[\"$admins\"],\"$mr\":[\"$admins\"],\"$mw\":[\"$admins\"]}"

/* Without these, an older event would decide who has access. */
static const struct {
	const char *stream, *type, *data;
} closing[] = {
    {DEFAULTS_STREAM, STAND_INS_TYPE,
	"{\"$userStreamAcl\":" ADMINS_ONLY ",\"$systemStreamAcl\":" ADMINS_ONLY
	"}"},
    {POLICIES_MODE_STREAM, POLICIES_MODE_TYPE,
	"{\"streamAccessPolicyType\":\"system-fallback\"}"},
    {POLICIES_STREAM, POLICIES_TYPE,
	"{\"streamPolicies\":{\"lost\":" ADMINS_ONLY "},\"streamRules\":[],"
	"\"defaultStreamRules\":{\"userStreams\":\"lost\","
	"\"systemStreams\":\"lost\"}}"},
};

void
stand_ins_print_settings(struct buf *b, const struct settings *s)
{
	buf_printf(b, "{\"" STAND_INS_TYPE "\":true");
	if (s->max_count > 0)
		buf_printf(b, ",\"$maxCount\":%" PRId64, s->max_count);
	if (s->max_age > 0)
		buf_printf(b, ",\"$maxAge\":%" PRId64, s->max_age);
	if (s->truncate_before > 0)
		buf_printf(b, ",\"$tb\":%" PRId64, s->truncate_before);
	if (s->cache_control > 0)
		buf_printf(b, ",\"$cacheControl\":%" PRId64, s->cache_control);
	if (s->acl.n > 0) {
		buf_add_str(b, ",\"$acl\":");
		buf_add_slice(b, s->acl);
	}
	buf_add_char(b, '}');
}

void
stand_ins_describe(struct slice stream, struct event *ev)
{
	const bool is_tombstone = ev->number == EVENT_NUMBER_TOMB;
	size_t i;

	ev->type = slice_str(is_tombstone ? "$streamDeleted" : STAND_INS_TYPE);
	for (i = 0; i < ARRAY_SIZE(closing) && !is_tombstone; i++)
		if (slice_is(stream, closing[i].stream)) {
			ev->type = slice_str(closing[i].type);
			ev->data = slice_str(closing[i].data);
			ev->flags |= EVENT_DATA_IS_JSON;
		}
}

static enum err
make_content(struct txn *tx, struct entry *entry, struct buf *data)
{
	struct event *ev = &entry->event;
	struct stream_record r;
	enum err e;

	stand_ins_describe(entry->stream, ev);
	if (!name_is_meta(entry->stream) || ev->number == EVENT_NUMBER_TOMB)
		return ERR_OK;
	ev->type = slice_str("$metadata");
	e = tbl_streams_get(tx, name_base(entry->stream), &r);
	if (e == ERR_NO_STREAM)
		tbl_streams_init(&r);
	else if (e != ERR_OK)
		return e;
	stand_ins_print_settings(data, &r.settings);
	return ERR_OK;
}

/* Not the lost event's id, or sending that again would count as a retry. */
static void
make_id(struct entry *entry)
{
	char text[sizeof(STAND_INS_TYPE) + BUF_INT_SIZE + STREAM_MAX_META_NAME];
	const int n =
	    snprintf(text, sizeof(text), STAND_INS_TYPE "%" PRId64 "@%.*s",
		entry->event.number, (int)entry->stream.n, entry->stream.p);

	guid_from_name(&entry->event.id, slice(text, (size_t)n));
}

enum err
stand_ins_add(struct txn *tx, const struct all_row *row, struct page *pg)
{
	struct entry made = {
	    .event = {.number = row->number, .position = row->position}};
	char name[STREAM_MAX_META_NAME];
	struct buf data = {0};
	struct segment segment;
	struct entry *entry;
	size_t n;
	enum err e = tbl_segments_find(tx, row->position, &segment);

	made.event.created = e == ERR_OK ? segment.max_time : clock_now_ticks();
	if ((e != ERR_OK && e != ERR_NO_EVENT) ||
	    (e = tbl_streams_name(tx, row->stream_id, name, &n)) != ERR_OK ||
	    (e = page_copy(pg, slice(name, n), &made.stream)) != ERR_OK)
		return e;
	make_id(&made);
	if ((e = make_content(tx, &made, &data)) == ERR_OK &&
	    (e = buf_error(&data)) == ERR_OK && data.n > 0) {
		made.event.flags = EVENT_DATA_IS_JSON;
		e = page_copy(pg, buf_slice(&data), &made.event.data);
	}
	buf_fini(&data);
	if (e == ERR_OK && (e = page_add(pg, &entry)) == ERR_OK)
		*entry = made;
	return e;
}

static size_t
count_rows(const struct stand_ins *s)
{
	return s->rows.n / sizeof(struct all_row);
}

static struct all_row *
row_at(const struct stand_ins *s, size_t i)
{
	return (struct all_row *)(void *)s->rows.p + i;
}

static int
compare_positions(const void *first, const void *second)
{
	const struct all_row *a = first, *b = second;

	return (a->position > b->position) - (a->position < b->position);
}

/* Keep those with the lowest positions. */
static void
trim_rows(struct stand_ins *s)
{
	if (count_rows(s) > 0)
		qsort(s->rows.p, count_rows(s), sizeof(struct all_row),
		    compare_positions);
	if (count_rows(s) <= s->window)
		return;
	s->rows_end = row_at(s, s->window)->position;
	s->rows.n = s->window * sizeof(struct all_row);
}

struct listing {
	struct all_row from, *rows;
	size_t n;
};

static enum err
list_rows(struct txn *tx, void *arg)
{
	struct listing *l = arg;

	l->n = ROWS_AT_ONCE;
	return tbl_events_list(tx, l->from, l->rows, &l->n);
}

/* The table is in the order of streams, so all of it is read. */
static enum err
fill_window(struct stand_ins *s, uint64_t from)
{
	struct listing l = {.rows = calloc(ROWS_AT_ONCE, sizeof(*l.rows))};
	enum err e = l.rows == NULL ? ERR_NO_MEMORY : ERR_OK;
	size_t i;

	buf_reset(&s->rows);
	s->at = 0;
	s->rows_end = s->end;
	while (e == ERR_OK &&
	       (e = transaction_read(s->store, list_rows, &l)) == ERR_OK) {
		/* The last one is the first of the next list. */
		for (i = 0; i < l.n && i < ROWS_AT_ONCE - 1; i++)
			if (l.rows[i].position >= from &&
			    l.rows[i].position < s->rows_end)
				buf_add(&s->rows, &l.rows[i], sizeof(*l.rows));
		if ((e = buf_error(&s->rows)) != ERR_OK || l.n < ROWS_AT_ONCE)
			break;
		l.from = l.rows[l.n - 1];
		if (count_rows(s) >= 2 * s->window)
			trim_rows(s);
	}
	free(l.rows);
	trim_rows(s);
	return e;
}

struct probing {
	const struct stand_ins *stand_ins;
	struct page *page;
	size_t next; /* row */
};

static enum err
probe_rows(struct txn *tx, void *arg)
{
	struct probing *p = arg;
	const struct stand_ins *s = p->stand_ins;
	struct event ev;
	size_t bytes;
	enum err e;

	page_reset(p->page);
	for (p->next = s->at;
	     p->next < count_rows(s) && p->next < s->at + READS_AT_ONCE;
	     p->next++) {
		bytes = page_bytes(p->page);
		e = tbl_events_get_at(tx, p->page, row_at(s, p->next), &ev);
		if (e == ERR_OK &&
		    (page_count(p->page) > 0 || !s->passes_readable))
			break;
		if (e == ERR_OK)
			page_rewind(p->page, bytes);
		else if (stand_ins_are_needed(e))
			e = stand_ins_add(tx, row_at(s, p->next), p->page);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

enum err
stand_ins_read(struct stand_ins *s, uint64_t *position, struct page *pg)
{
	struct probing p = {.stand_ins = s, .page = pg};
	const uint64_t from = *position;
	enum err e;

	if (from >= s->rows_end && (e = fill_window(s, from)) != ERR_OK)
		return e;
	while (s->at < count_rows(s) && row_at(s, s->at)->position < from)
		s->at++;
	if ((e = transaction_read(s->store, probe_rows, &p)) != ERR_OK)
		return e;
	*position =
	    p.next < count_rows(s) ? row_at(s, p.next)->position : s->rows_end;
	if (*position > from)
		return ERR_OK;
	/* The event can be read after all; or else the fault is elsewhere. */
	e = s->retried_at == from + 1 ? ERR_IO : ERR_OK;
	s->retried_at = from + 1;
	return e;
}
