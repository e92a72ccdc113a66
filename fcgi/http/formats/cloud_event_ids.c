#include "config.h"

#include <stdlib.h>

#include "fcgi/http/formats/cloud_event.h"
#include "fcgi/http/formats/cloud_event_ids.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/pending_write.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/guid.h"
#include "store/events/field_erasure.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/read/stream.h"

/*
 * That another of the events needs the same GUID may only show once the others
 * have theirs, so it is tried several times.
 */
#define MAX_TRIES 3

#define POLL_MS 5 /* between checks for what the master has */

enum owner {
	NOBODY, /* in the stream */
	ITSELF, /* it is a retry */
	ANOTHER
};

struct sent {
	struct new_event *event;
	struct buf name;
	enum owner owner;
};

struct search {
	struct append *append;
	const char *url; /* the source of events that name none */
	struct sent *sent;
	struct page *page;
	bool is_behind; /* the master has events that this node lacks */
};

static void
print_name(struct buf *name, const struct new_event *ne)
{
	struct event ev;

	if (event_decode(
		&ev, slice((const char *)ne->record, ne->record_len)) == ERR_OK)
		cloud_name_print(name, &ev);
}

/* As cloud_event_print() shows one that was not written as a CloudEvent. */
static void
print_other(struct buf *name, const char *url, const struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	guid_print(text, id);
	buf_add_str(name, url);
	buf_add_char(name, '\0');
	buf_add(name, text, GUID_TEXT_LEN);
}

static enum err
find_owner(struct txn *tx, struct search *s, const struct stream *st,
    struct sent *sent)
{
	struct buf name = {0};
	int64_t number;
	enum err e = stream_find_id(tx, st, &sent->event->id, &number);

	sent->owner = e == ERR_OK ? ITSELF : NOBODY;
	if (e == ERR_OK)
		e = stream_event(tx, st, number, s->page);
	/* Of an erased event, as of a hidden one, the source is not known. */
	if (e == ERR_OK &&
	    (page_entry(s->page, 0)->event.flags & EVENT_ERASED) == 0 &&
	    !event_has_erased_fields(
		st->name, &page_entry(s->page, 0)->event)) {
		cloud_name_print(&name, &page_entry(s->page, 0)->event);
		if (name.n == 0)
			print_other(&name, s->url, &sent->event->id);
		if (!slice_eq(buf_slice(&name), buf_slice(&sent->name)))
			sent->owner = ANOTHER;
		if (buf_failed(&name))
			e = ERR_NO_MEMORY;
	}
	buf_fini(&name);
	page_reset(s->page);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
find_owners(struct txn *tx, void *arg)
{
	struct search *s = arg;
	struct stream st;
	enum err e = stream_lookup(tx, s->append->stream, &st);
	size_t i;

	page_reset(s->page);
	s->is_behind = st.last < s->append->current;
	for (i = 0; i < s->append->n && e == ERR_OK; i++)
		e = find_owner(tx, s, &st, &s->sent[i]);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* By GUID; of those that have the same, the one first that may keep it. */
static int
compare_sent(const void *a, const void *b)
{
	const struct sent *x = a, *y = b;
	int order = guid_cmp(&x->event->id, &y->event->id);

	if (order == 0 && x->owner != y->owner)
		order = x->owner == ITSELF || y->owner == ANOTHER ? -1 : 1;
	if (order == 0)
		order = x->event < y->event ? -1 : x->event > y->event;
	return order;
}

static enum err
assign_second(struct sent *s)
{
	struct new_event old = *s->event;
	struct slice name = buf_slice(&s->name);
	const char *end = memchr(name.p, '\0', name.n);
	struct guid ids[2];
	struct event ev;
	enum err e;

	if (!cloud_name_ids(ids, slice(name.p, (size_t)(end - name.p)),
		slice_from(name, (size_t)(end - name.p) + 1)))
		return ERR_NO_MEMORY;
	e = event_decode(&ev, slice((const char *)old.record, old.record_len));
	ev.id = ids[1];
	if (e == ERR_OK && (e = new_event_init(s->event, &ev)) == ERR_OK)
		new_event_fini(&old);
	else
		*s->event = old;
	return e;
}

/* Give each event a GUID of its own; *n gets how many needed another. */
static enum err
assign_ids(struct sent *sent, size_t count, size_t *n)
{
	const struct sent *claimant = NULL;
	struct guid id = {{0}};
	enum err e = ERR_OK;
	size_t i;

	qsort(sent, count, sizeof(*sent), compare_sent);
	for (i = 0; i < count && e == ERR_OK; i++) {
		if (claimant == NULL ||
		    guid_cmp(&id, &sent[i].event->id) != 0) {
			claimant = &sent[i];
			id = sent[i].event->id;
		}
		if (sent[i].owner != ANOTHER &&
		    slice_eq(
			buf_slice(&claimant->name), buf_slice(&sent[i].name)))
			continue;
		e = assign_second(&sent[i]);
		(*n)++;
	}
	return e;
}

/* Find out who has the events' GUIDs, on a replica when it has all events. */
static enum err
find_all_owners(struct request *r, struct search *s)
{
	struct store *st = r->server->store;
	int64_t until = store_deadline(st);
	enum err e;

	while ((e = transaction_read(st, find_owners, s)) == ERR_OK &&
	       s->is_behind) {
		if (clock_mono_ms() >= until)
			return ERR_UNAVAILABLE;
		clock_sleep_ms(POLL_MS);
	}
	return e;
}

static enum err
resolve_all(struct request *r, size_t *n)
{
	struct append *a = &r->pending->append;
	struct search s = {.append = a,
	    .url = r->server->conf->url,
	    .sent = xcalloc(a->n, sizeof(*s.sent)),
	    .page = page_new()};
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < a->n; i++) {
		s.sent[i].event = &a->events[i];
		print_name(&s.sent[i].name, s.sent[i].event);
		if (buf_failed(&s.sent[i].name))
			e = ERR_NO_MEMORY;
	}
	if (e == ERR_OK && (e = find_all_owners(r, &s)) == ERR_OK)
		e = assign_ids(s.sent, a->n, n);
	for (i = 0; i < a->n; i++)
		buf_fini(&s.sent[i].name);
	page_free(&s.page);
	free(s.sent);
	return e;
}

/* A duplicate GUID among them makes an append ERR_INVALID. */
static bool
may_have_any(const struct append *a, enum err e)
{
	return (e == ERR_OK && a->was_there) || e == ERR_INVALID ||
	       (e == ERR_WRONG_VERSION && a->known > 0);
}

enum err
cloud_event_ids_resolve(struct request *r, enum err e)
{
	struct append *a = &r->pending->append;
	size_t n = 1;
	enum err failure;
	int i;

	for (i = 0; i < MAX_TRIES && n > 0 && may_have_any(a, e); i++) {
		n = 0;
		if (e == ERR_INVALID)
			a->current = -1;
		if ((failure = resolve_all(r, &n)) != ERR_OK)
			return failure;
		if (n > 0)
			e = submit_change(
			    r->server->store, &r->pending->change);
	}
	return e;
}
