#include "config.h"

#include <assert.h>
#include <string.h>

#include "lib/be.h"
#include "migrate/history/anchor.h"
#include "store/bdb/tables/move.h"

#define AT_IS_END    0
#define AT_COMMIT    1
#define AT_PREPARE   9
#define AT_ID        17
#define AT_NUMBER    33
#define AT_COPIED_ID 41
#define AT_STREAM    57

static_assert(AT_STREAM + STREAM_MAX_META_NAME <= MOVE_MARK_SIZE,
    "an anchor fits into a mark");

/* A folder has these, but its server's $all does not show them. */
static bool
is_withheld(struct slice stream)
{
	const struct slice base =
	    name_is_meta(stream) ? name_base(stream) : stream;

	return slice_is(base, "$epoch-information") ||
	       slice_starts(base, "$persistentsubscription-$all::");
}

static bool
may_be_named(const struct event_line *l)
{
	const struct slice base =
	    name_is_meta(l->stream) ? name_base(l->stream) : l->stream;
	const char *why;

	return l->stream.n > 0 && l->event.number >= 0 &&
	       (!name_is_system(base) || name_is_account(base) ||
		   slice_is(base, "$settings")) &&
	       name_check(l->stream, &why);
}

/* A cursor is a prepare's next byte, or the end of a record with no prepare. */
static void
place_by_cursor(struct anchor *a, const char *cursor)
{
	a->at = event_page_position(cursor);
	a->is_end = a->at.prepare == 0;
	a->at.prepare -= !a->is_end;
	a->exists = a->at.commit > 0;
}

static void
note_last(struct anchor *a, const struct event_page *page)
{
	const struct migrate_event *last = &page->events[page->n - 1],
				   *ev = last;

	if (last->at.commit == 0) {
		place_by_cursor(a, page->next);
		a->id = last->line.event.id;
		return;
	}
	while (ev > page->events && is_withheld(event_page_stream(ev)))
		ev--;
	if (is_withheld(event_page_stream(ev)))
		return;
	a->exists = true;
	a->is_end = false;
	a->at = ev->at;
	a->id = ev->line.event.id;
}

void
anchor_advance(struct anchor *a, const struct event_page *page)
{
	const struct event_line *l;
	size_t i;

	if (page->n > 0)
		note_last(a, page);
	for (i = page->n; i > 0; i--) {
		l = &page->events[i - 1].line;
		if (!may_be_named(l))
			continue;
		memcpy(a->copied.stream, l->stream.p, l->stream.n);
		a->copied.stream[l->stream.n] = '\0';
		a->copied.number = l->event.number;
		a->copied.id = l->event.id;
		return;
	}
}

void
anchor_encode(const struct anchor *a, struct move_mark *mark)
{
	unsigned char *raw = mark->text;
	const size_t n = strlen(a->copied.stream);

	raw[AT_IS_END] = a->is_end;
	be_put64(raw + AT_COMMIT, a->at.commit);
	be_put64(raw + AT_PREPARE, a->at.prepare);
	memcpy(raw + AT_ID, a->id.b, sizeof(a->id.b));
	be_put64(raw + AT_NUMBER, (uint64_t)a->copied.number);
	memcpy(raw + AT_COPIED_ID, a->copied.id.b, sizeof(a->id.b));
	memcpy(raw + AT_STREAM, a->copied.stream, n);
	mark->n = a->exists ? AT_STREAM + n : 0;
}

void
anchor_decode(struct anchor *a, const struct move_mark *mark)
{
	const unsigned char *raw = mark->text;

	memset(a, 0, sizeof(*a));
	if (mark->n < AT_STREAM || mark->n > AT_STREAM + STREAM_MAX_META_NAME)
		return;
	a->exists = true;
	a->is_end = raw[AT_IS_END] != 0;
	a->at.commit = be_get64(raw + AT_COMMIT);
	a->at.prepare = be_get64(raw + AT_PREPARE);
	memcpy(a->id.b, raw + AT_ID, sizeof(a->id.b));
	a->copied.number = (int64_t)(be_get64(raw + AT_NUMBER) & INT64_MAX);
	memcpy(a->copied.id.b, raw + AT_COPIED_ID, sizeof(a->id.b));
	memcpy(a->copied.stream, raw + AT_STREAM, mark->n - AT_STREAM);
}
