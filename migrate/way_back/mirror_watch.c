#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/hash.h"
#include "lib/json/json.h"
#include "migrate/sources/grpc_call.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/mirror_watch.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/read/stream.h"

#define PAGE_EVENTS  2048
#define START_EVENTS 256 /* of the peer's newest, all of which must be here */
#define GAP_EVENTS   64

static bool
is_applications(struct slice stream)
{
	return !name_is_reserved(
	    name_is_meta(stream) ? name_base(stream) : stream);
}

static struct peer_mark
mark_of(const struct migrate_event *ev)
{
	return (struct peer_mark){ev->at, ev->line.event.id};
}

static void
rewind_to(struct mirror_watch *w, struct peer_mark mark)
{
	w->state->mark = w->cursor = mark;
	w->previous = (struct sighting){.kind = SIGHTING_FOREIGN};
	w->is_at_end = false;
	buf_reset(&w->arrived);
}

/*
 * Whether a read from a mark shows that its event is gone.  KurrentDB fails one
 * that begins inside a record, or past its end.
 */
static bool
has_lost(const struct mirror_state *s, const struct peer_mark *mark,
    const struct event_page *page, enum err e)
{
	if (mark->at.commit == 0)
		return false;
	if (e != ERR_OK)
		return page->n == 0 &&
		       (s->peer.call.grpc_status == RPC_UNKNOWN ||
			   e == ERR_INVALID);
	return page->n == 0 || page->events[0].at.commit != mark->at.commit ||
	       guid_cmp(&page->events[0].line.event.id, &mark->id) != 0;
}

/* ERR_NO_EVENT: the peer does not have it. */
static enum err
check_mark(struct mirror_state *s, const struct peer_mark *mark)
{
	const struct rpc_read r = {.position = mark->at, .count = 1};
	struct event_page page;
	enum err e = mirror_read_log(s, r, &page);

	if (has_lost(s, mark, &page, e))
		e = ERR_NO_EVENT;
	event_page_fini(&page);
	return e;
}

/* What the peer's newest events say. */
struct survey {
	uint64_t below;    /* an event from here on is no match */
	uint64_t position; /* after the match; 0: there is none */
	struct peer_mark mark;
	uint64_t end;    /* the commit of its last event */
	bool has_events; /* of applications */
	bool is_rill;
	struct buf foreign; /* the stream of the newest such event */
};

/* Whether metadata is foreign shows only in the order of $all. */
static void
survey_event(const struct mirror_state *s, struct survey *v,
    const struct migrate_event *ev, const struct sighting *sighting)
{
	v->end = MAX(v->end, ev->at.commit);
	if (sighting->kind == SIGHTING_OF_SERVER ||
	    !is_applications(ev->line.stream))
		return;
	v->has_events = true;
	if (sighting->kind == SIGHTING_FOREIGN && v->foreign.n == 0 &&
	    !name_is_meta(ev->line.stream) && ev->at.commit > s->forgiven)
		buf_add_slice(&v->foreign, ev->line.stream);
	if (sighting->kind == SIGHTING_OURS && v->position == 0 &&
	    sighting->position < v->below) {
		v->position = sighting->position + 1;
		v->mark = mark_of(ev);
	}
}

static enum err
survey_peer(struct mirror_state *s, struct survey *v, bool force)
{
	struct rpc_read r = {
	    .is_back = true, .at_end = true, .count = START_EVENTS};
	struct matching m;
	size_t i, n;
	enum err e;

	do {
		m = (struct matching){0};
		e = mirror_match(s, r, &m);
		n = e == ERR_OK ? m.page.n : 0;
		for (i = 0; i < n; i++)
			survey_event(s, v, &m.page.events[i], &m.sightings[i]);
		if (n > 0 && !r.at_end &&
		    !log_position_is_before(
			m.page.events[n - 1].at, r.position))
			n = 0;
		if (n > 0)
			r.position = m.page.events[n - 1].at;
		v->is_rill = v->is_rill || m.page.is_from_rill;
		r.at_end = false;
		r.count = PAGE_EVENTS;
		mirror_match_end(&m);
	} while (n > 0 && r.position.commit > 0 && v->position == 0 &&
		 (force || v->foreign.n == 0));
	return e;
}

/* A mirror_sighting_f.  The comparison finds what is foreign before a match. */
static enum err
survey_in_order(
    void *survey, const struct migrate_event *ev, const struct sighting *s)
{
	struct survey *v = survey;

	if (s->kind == SIGHTING_OF_SERVER || !is_applications(ev->line.stream))
		return ERR_OK;
	v->has_events = true;
	if (s->kind == SIGHTING_OURS && s->position >= v->position) {
		v->position = s->position + 1;
		buf_reset(&v->foreign);
	} else if (s->kind == SIGHTING_FOREIGN && v->foreign.n == 0 &&
		   !name_is_meta(ev->line.stream)) {
		buf_add_slice(&v->foreign, ev->line.stream);
	}
	return ERR_OK;
}

/* AtomPub is read forward, and the watch goes on from its end. */
static enum err
survey_atom(struct mirror_watch *w, struct survey *v)
{
	w->atom_cursor[0] = '\0';
	w->state->forgiven = 0;
	return mirror_match_rest(w->state,
	    (struct mirror_scan){
		.cursor = w->atom_cursor, .each = survey_in_order, .arg = v});
}

/* A search for an application's event that the peer would have got. */
struct gap {
	uint64_t from, end;
	uint64_t next; /* out */
	struct page *page;
	const struct entry *found; /* out */
};

/* Revivals, second deletions and metadata after a tombstone are not sent. */
static enum err
is_always_sent(
    struct txn *tx, struct gap *g, const struct entry *entry, bool *is)
{
	struct event before = {.number = entry->event.number - 1};
	struct json_fault fault;
	struct stream_record r;
	struct settings s;
	enum err e;

	*is = is_applications(entry->stream) &&
	      mirror_copies(entry->stream, &entry->event);
	if (!*is || !name_is_meta(entry->stream))
		return ERR_OK;
	if ((e = tbl_streams_get(tx, name_base(entry->stream), &r)) == ERR_OK)
		*is = !r.is_deleted && !mirror_is_revival(&entry->event);
	if (e != ERR_OK || !*is || before.number < 0 ||
	    (e = tbl_streams_get(tx, entry->stream, &r)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	e = tbl_events_get(tx, g->page, r.id, &before);
	*is = e == ERR_OK && !(settings_read(&s, &before, &fault) &&
				 settings_soft_deleted(&s));
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A transaction_f. */
static enum err
search_gap(struct txn *tx, void *gap)
{
	struct gap *g = gap;
	const struct entry *entry = NULL;
	bool is_sent = false;
	size_t i;
	enum err e;

	page_reset(g->page);
	g->next = g->end;
	e = stream_all(tx, g->from, GAP_EVENTS, g->page);
	if (e == ERR_TOO_LARGE && page_count(g->page) > 0)
		e = ERR_OK;
	for (i = 0; e == ERR_OK && !is_sent && i < page_count(g->page); i++) {
		entry = page_entry(g->page, i);
		g->next = entry->event.position + 1;
		if (g->next <= g->end)
			e = is_always_sent(tx, g, entry, &is_sent);
	}
	g->found = is_sent ? entry : NULL;
	return e;
}

/* ERR_CONFLICT: the peer lacks an event between the two positions. */
static enum err
check_gap(struct mirror_state *s, uint64_t from, uint64_t end)
{
	struct gap g = {.from = from, .end = end, .page = page_new()};
	enum err e = ERR_OK;

	for (; e == ERR_OK && g.found == NULL && g.from < end; g.from = g.next)
		e = mirror_state_read(s, search_gap, &g);
	if (e == ERR_OK && g.found != NULL)
		e = mirror_state_stop(s, CAUSE_ROLLBACK, g.found->stream);
	page_free(&g.page);
	return e;
}

/* A transaction_f.  The position becomes 0 if an event has it. */
static enum err
check_unused(struct txn *tx, void *arg)
{
	uint64_t *position = arg;
	struct block_record record;
	const enum err e = event_log_get(tx, *position, &record);

	if (e == ERR_OK)
		*position = 0;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A Rill that was moved here has the same events, positions and times.  But an
 * empty append there, which readers never see, takes no position here.
 */
static enum err
check_other_node(struct mirror_state *s)
{
	struct peer_append probe = {.stream = slice_str(REMOTE_PROBE_STREAM),
	    .expected = PEER_NO_STREAM};
	uint64_t before, after, position;
	enum err e;

	if (transaction_read_end(s->store, &before) != ERR_OK ||
	    peer_append(&s->peer, &probe) != ERR_OK || probe.commit <= before ||
	    transaction_read_end(s->store, &after) != ERR_OK ||
	    probe.commit > after)
		return ERR_OK;
	position = probe.commit - 1;
	e = mirror_state_read(s, check_unused, &position);
	if (e != ERR_OK || position == 0)
		return e;
	snprintf(s->why, sizeof(s->why),
	    "%s is this Rill itself; give the other server's address",
	    ctl_http_node(s->peer.http));
	return ERR_INVALID;
}

static enum err
begin_at(struct mirror_watch *w, const struct survey *v, uint64_t position)
{
	struct mirror_state *s = w->state;
	const enum err e =
	    transaction_read_end(s->store, &s->rules.backlog_end);

	s->position = position;
	s->rules.is_filling = !v->has_events;
	s->is_prepared = false;
	s->anchor = v->mark;
	s->forgiven = v->has_events ? MIN(s->forgiven, v->end) : v->end;
	return e;
}

enum err
mirror_watch_locate(struct mirror_watch *w, const struct mirror_start *start)
{
	struct mirror_state *s = w->state;
	struct survey v = {
	    .below = start->is_new ? UINT64_MAX : start->expected};
	enum err e = s->rules.is_atom ? survey_atom(w, &v)
				      : survey_peer(s, &v, start->force);
	bool lacks_events = start->is_new && v.position == 0;

	if (e == ERR_OK && start->is_new && v.is_rill && !start->dry_run)
		e = check_other_node(s);
	if (e == ERR_OK && v.foreign.n > 0 && !start->force)
		e = mirror_state_stop(s, CAUSE_FOREIGN, buf_slice(&v.foreign));
	if (e == ERR_OK && !lacks_events)
		e = check_gap(s, v.position, start->expected);
	if (e == ERR_OK && !start->is_new &&
	    (e = check_mark(s, &s->anchor)) == ERR_NO_EVENT)
		e = mirror_state_stop(s, CAUSE_ROLLBACK, slice_str(""));
	if (e == ERR_CONFLICT && start->force) {
		lacks_events = true;
		e = ERR_OK;
	}
	if (e == ERR_OK && (lacks_events || start->is_new))
		e = begin_at(w, &v,
		    lacks_events ? v.position
				 : MAX(v.position, start->expected));
	if (e == ERR_OK)
		rewind_to(w, v.mark);
	if (e == ERR_OK && start->force && v.foreign.n > 0) {
		mirror_losses_add(
		    &s->losses, CAUSE_FOREIGN, buf_slice(&v.foreign), v.end);
		e = mirror_watch_forgive(w);
	}
	buf_fini(&v.foreign);
	return e;
}

enum err
mirror_watch_forgive(struct mirror_watch *w)
{
	const struct rpc_read last = {
	    .is_back = true, .at_end = true, .count = 1};
	struct event_page page = {0};
	const enum err e = w->state->rules.is_atom
			       ? ERR_OK
			       : mirror_read_log(w->state, last, &page);

	if (page.n > 0)
		w->state->forgiven = page.events[0].at.commit;
	w->state->rules.is_decided[CAUSE_RENUMBERED] = true;
	event_page_fini(&page);
	return e;
}

enum err
mirror_watch_resume(struct mirror_watch *w)
{
	struct mirror_state *s = w->state;
	const enum err e = check_mark(s, &s->mark);

	rewind_to(w, s->mark);
	return e == ERR_OK ? check_mark(s, &s->anchor) : e;
}

static int
compare_positions(const void *a, const void *b)
{
	const struct sighting *x = a, *y = b;

	return (x->position > y->position) - (x->position < y->position);
}

/* A revival replaces metadata, which a scavenge may then remove. */
static bool
is_anchor(const struct mirror_watch *w, const struct migrate_event *ev,
    const struct sighting *sighting)
{
	const struct mirror_state *s = w->state;

	if (s->rules.is_atom || !log_position_is_before(s->anchor.at, ev->at))
		return false;
	return sighting->kind >= SIGHTING_MADE ||
	       (name_is_meta(ev->line.stream) &&
		   sighting->base == w->previous.base);
}

/* Rules are sent ahead of their turn, and the peer is asked about each. */
static enum err
take_event(struct mirror_watch *w, const struct migrate_event *ev,
    const struct sighting *sighting)
{
	struct mirror_state *s = w->state;
	const struct slice stream = ev->line.stream;

	if (sighting->kind == SIGHTING_FOREIGN &&
	    log_position_is_before(w->cursor.at, ev->at)) {
		if (ev->at.commit > s->forgiven)
			return mirror_state_stop(s, CAUSE_FOREIGN, stream);
		if (is_applications(stream))
			mirror_losses_add(
			    &s->losses, CAUSE_FOREIGN, stream, ev->at.commit);
	}
	if (sighting->kind == SIGHTING_OURS &&
	    sighting->position >= s->position && !mirror_is_rule(stream))
		buf_add(&w->arrived, sighting, sizeof(*sighting));
	if (is_anchor(w, ev, sighting))
		s->anchor = mark_of(ev);
	mirror_match_follow(&w->previous, sighting);
	w->cursor = mark_of(ev);
	return ERR_OK;
}

/* A scavenge there has removed its event, or else a rollback has. */
static enum err
find_cursor_again(struct mirror_watch *w)
{
	struct mirror_state *s = w->state;
	const struct mirror_start again = {.expected = s->position};
	const uint64_t lost = w->cursor.at.commit;
	const enum err e = mirror_watch_locate(w, &again);

	if (e != ERR_OK || w->cursor.at.commit != lost)
		return e;
	snprintf(s->why, sizeof(s->why),
	    "%s cannot read its $all from position %" PRIu64,
	    ctl_http_node(s->peer.http), lost);
	return ERR_UNAVAILABLE;
}

/* A mirror_sighting_f.  The events are counted, for want of positions. */
static enum err
take_in_order(
    void *watch, const struct migrate_event *ev, const struct sighting *s)
{
	struct mirror_watch *w = watch;
	struct migrate_event counted = *ev;

	counted.at = (struct log_position){.commit = w->cursor.at.commit + 1};
	return take_event(w, &counted, s);
}

static enum err
sort_arrived(struct mirror_watch *w, enum err e)
{
	struct mirror_state *s = w->state;

	if (w->arrived.n > 0)
		qsort(w->arrived.p, w->arrived.n / sizeof(struct sighting),
		    sizeof(struct sighting), compare_positions);
	if (e != ERR_OK || !buf_failed(&w->arrived))
		return e;
	rewind_to(w, s->mark);
	snprintf(s->why, sizeof(s->why), "out of memory");
	return ERR_NO_MEMORY;
}

static enum err
look_by_atom(struct mirror_watch *w)
{
	const struct mirror_scan scan = {.cursor = w->atom_cursor,
	    .previous = w->previous,
	    .each = take_in_order,
	    .arg = w};
	const enum err e = sort_arrived(w, mirror_match_rest(w->state, scan));

	w->is_at_end = e == ERR_OK;
	return e;
}

static enum err
look_by_grpc(struct mirror_watch *w)
{
	struct mirror_state *s = w->state;
	const struct rpc_read r = {
	    .position = w->cursor.at, .count = PAGE_EVENTS};
	struct matching m = {.previous = w->previous};
	enum err e = mirror_match(s, r, &m);
	size_t i;

	w->is_at_end = false;
	if (has_lost(s, &w->cursor, &m.page, e)) {
		mirror_match_end(&m);
		return find_cursor_again(w);
	}
	for (i = 0; e == ERR_OK && i < m.page.n; i++)
		e = take_event(w, &m.page.events[i], &m.sightings[i]);
	e = sort_arrived(w, e);
	w->is_at_end = e == ERR_OK && m.page.n < PAGE_EVENTS &&
		       s->peer.call.grpc_status == 0;
	mirror_match_end(&m);
	return e;
}

enum err
mirror_watch_look(struct mirror_watch *w)
{
	return w->state->rules.is_atom ? look_by_atom(w) : look_by_grpc(w);
}

/*
 * Metadata that was skipped must not be judged again by what the peer has since
 * got.  A stream and its metadata arrive in order, so a later event settles it.
 */
bool
mirror_watch_has_seen(
    const struct mirror_watch *w, struct slice stream, uint64_t position)
{
	const struct sighting *all = (const void *)w->arrived.p;
	struct sighting key = {.position = position};
	size_t n = w->arrived.n / sizeof(*all);

	if (n == 0 || !name_is_meta(stream))
		return n > 0 && bsearch(&key, all, n, sizeof(*all),
				    compare_positions) != NULL;
	key.base = hash_bytes(0, name_base(stream));
	while (n > 0 && all[--n].position >= position)
		if (all[n].base == key.base)
			return true;
	return false;
}

void
mirror_watch_advance(struct mirror_watch *w, uint64_t position)
{
	struct sighting *all = (void *)w->arrived.p;
	size_t i, kept = 0;

	w->state->position = position;
	for (i = 0; i < w->arrived.n / sizeof(*all); i++)
		if (all[i].position >= position)
			all[kept++] = all[i];
	w->arrived.n = kept * sizeof(*all);
	if (kept == 0)
		w->state->mark = w->cursor;
}

void
mirror_watch_fini(struct mirror_watch *w)
{
	buf_fini(&w->arrived);
}
