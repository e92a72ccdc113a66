#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/hash.h"
#include "lib/json/json.h"
#include "lib/terminal/progress.h"
#include "migrate/sources/source.h"
#include "migrate/switch/output.h"
#include "migrate/switch/quiet.h"
#include "migrate/way_back/mirror_match.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"

static struct slice
base_of(struct slice stream)
{
	return name_is_meta(stream) ? name_base(stream) : stream;
}

/* A stream may have an id twice, so then the number decides. */
static enum err
find_number(struct txn *tx, struct matching *m, const struct stream_record *r,
    const struct event *theirs, int64_t *number)
{
	struct event ours = {.number = theirs->number};
	enum err e;

	*number = theirs->number;
	if (theirs->number == EVENT_NUMBER_TOMB)
		return r->is_deleted ? ERR_OK : ERR_NO_EVENT;
	e = tbl_event_ids_get(tx, r->id, &theirs->id, number);
	if (e == ERR_NO_EVENT && r->forgotten > 0 && theirs->number < r->first)
		return ERR_OK;
	if (e != ERR_OK || *number == theirs->number || theirs->number < 0)
		return e;
	page_reset(m->scratch);
	e = tbl_events_get(tx, m->scratch, r->id, &ours);
	if (e == ERR_OK && guid_cmp(&ours.id, &theirs->id) == 0)
		*number = theirs->number;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* ERR_NO_EVENT: this store has never had it. */
static enum err
find_event(struct txn *tx, struct matching *m, const struct event_line *l,
    struct sighting *s)
{
	struct stream_record r;
	int64_t number;
	enum err e = tbl_streams_get(tx, l->stream, &r);

	if (e != ERR_OK ||
	    (e = find_number(tx, m, &r, &l->event, &number)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	e = tbl_events_position(tx, r.id, number, &s->position);
	s->kind = e == ERR_OK ? SIGHTING_OURS : SIGHTING_MADE;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A server revives a stream right after the write that causes it.  So has Rill
 * done, or the server from which the backlog came.  ERR_NO_EVENT: this is no
 * such event.
 */
static enum err
check_revival(struct txn *tx, struct matching *m, const struct event_line *l,
    const struct settings *theirs)
{
	struct json_fault fault;
	struct stream_record r;
	struct settings s;
	struct event ev;
	enum err e;

	if (m->previous.kind == SIGHTING_MADE)
		return ERR_OK;
	if ((e = tbl_streams_get(tx, l->stream, &r)) != ERR_OK ||
	    (e = tbl_events_find_position(tx,
		 (struct events_range){r.id, r.first, r.last},
		 m->previous.position + 1, &ev.number)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	for (r.last = MIN(r.last, ev.number + 1); ev.number <= r.last;
	     ev.number++) {
		page_reset(m->scratch);
		if ((e = tbl_events_get(tx, m->scratch, r.id, &ev)) != ERR_OK)
			return e;
		if (mirror_is_revival(&ev) ||
		    (ev.position < m->state->rules.backlog_end &&
			settings_read(&s, &ev, &fault) &&
			(s.truncate_before == theirs->truncate_before ||
			    mirror_is_shared(name_base(l->stream)))))
			return ERR_OK;
	}
	return ERR_NO_EVENT;
}

/*
 * KurrentDB's projections give a stream an empty ACL before they write to it.
 * ERR_NO_EVENT: this is no such event, or it opens what is closed here.
 */
static enum err
check_emitted(
    struct txn *tx, const struct event_line *l, const struct settings *theirs)
{
	struct stream_record r;
	enum err e;

	if (!slice_is(theirs->acl, "{}"))
		return ERR_NO_EVENT;
	e = tbl_streams_get(tx, name_base(l->stream), &r);
	if (e == ERR_OK && r.settings.acl.n > theirs->acl.n)
		return ERR_NO_EVENT;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* ERR_NO_EVENT: the peer has not written this metadata by itself. */
static enum err
check_servers_metadata(struct txn *tx, struct matching *m,
    const struct event_line *l, const struct sighting *s)
{
	struct json_fault fault;
	struct settings theirs;
	enum err e = ERR_NO_EVENT;

	if (!name_is_meta(l->stream) ||
	    !settings_read(&theirs, &l->event, &fault) ||
	    settings_soft_deleted(&theirs))
		return e;
	if (m->previous.kind >= SIGHTING_MADE && m->previous.base == s->base)
		e = check_revival(tx, m, l, &theirs);
	return e == ERR_NO_EVENT ? check_emitted(tx, l, &theirs) : e;
}

/* The id of a Rill's revival is not unique, so it tells nothing. */
static enum err
match_event(struct txn *tx, struct matching *m, const struct migrate_event *ev,
    struct sighting *s)
{
	const struct event_line *l = &ev->line;
	bool is_servers = quiet_classify(ev) != ORIGIN_CLIENT;
	const char *why;
	enum err e;

	*s = (struct sighting){
	    .kind = SIGHTING_MADE, .base = hash_bytes(0, base_of(l->stream))};
	if (!is_servers && name_check(l->stream, &why) &&
	    (e = output_check_theirs(tx, l->stream, &l->event, &is_servers)) !=
		ERR_OK)
		return e;
	e = ERR_NO_EVENT;
	if (name_check(l->stream, &why) &&
	    !(name_is_meta(l->stream) && mirror_is_revival(&l->event)) &&
	    (!is_servers || mirror_copies(l->stream, &l->event)))
		e = find_event(tx, m, l, s);
	if (e != ERR_NO_EVENT || mirror_has_made(&l->event.id))
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = is_servers ? ERR_OK : check_servers_metadata(tx, m, l, s);
	s->kind = e == ERR_OK ? SIGHTING_OF_SERVER : SIGHTING_FOREIGN;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A second revival does not follow the same write. */
void
mirror_match_follow(struct sighting *previous, const struct sighting *next)
{
	if (next->kind != SIGHTING_OF_SERVER || next->base == previous->base)
		*previous = *next;
}

/* A transaction_f. */
static enum err
match_page(struct txn *tx, void *matching)
{
	struct matching m = *(struct matching *)matching;
	const struct migrate_event *ev;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < m.page.n && e == ERR_OK; i++) {
		ev = &m.page.events[i];
		e = match_event(tx, &m, ev, &m.sightings[i]);
		mirror_match_follow(&m.previous, &m.sightings[i]);
	}
	return e;
}

enum err
mirror_read_log(
    struct mirror_state *s, struct rpc_read r, struct event_page *page)
{
	enum err e;

	r.timeout_ms = CTL_HTTP_ONCE;
	s->peer.call = (struct ctl_call){0};
	e = rpc_read_get(s->peer.http, &r, &s->peer.call, page);
	if (e == ERR_OK && page->n > 0)
		s->rules.is_peer_rill = page->is_from_rill;
	return mirror_state_check(s, e);
}

enum err
mirror_match(struct mirror_state *s, struct rpc_read r, struct matching *m)
{
	const enum err e = mirror_read_log(s, r, &m->page);

	m->state = s;
	m->scratch = page_new();
	m->sightings = xcalloc(m->page.n + 1, sizeof(*m->sightings));
	return e == ERR_OK ? mirror_state_read(s, match_page, m) : e;
}

void
mirror_match_end(struct matching *m)
{
	event_page_fini(&m->page);
	page_free(&m->scratch);
	free(m->sightings);
}

static enum err
scan_page(struct mirror_state *s, struct mirror_scan *scan,
    const struct event_page *page)
{
	struct matching m = {.state = s,
	    .page = *page,
	    .previous = scan->previous,
	    .sightings = xcalloc(page->n + 1, sizeof(*m.sightings)),
	    .scratch = page_new()};
	enum err e = mirror_state_read(s, match_page, &m);
	size_t i;

	for (i = 0; e == ERR_OK && i < page->n; i++) {
		e = scan->each(scan->arg, &page->events[i], &m.sightings[i]);
		mirror_match_follow(&scan->previous, &m.sightings[i]);
	}
	if (e == ERR_OK && page->next[0] != '\0')
		memcpy(scan->cursor, page->next, sizeof(page->next));
	page_free(&m.scratch);
	free(m.sightings);
	return e;
}

/* The source is opened anew, since a page that it has fetched ahead is old. */
enum err
mirror_match_rest(struct mirror_state *s, struct mirror_scan scan)
{
	struct migrate_source *source =
	    migrate_source_open(s->peer.http, scan.cursor, false);
	struct event_page *page;
	enum err e;

	do {
		e = ctl_progress_is_to_stop()
			? ERR_UNAVAILABLE
			: migrate_source_next(source, &page);
		if (e == ERR_OK)
			e = scan_page(s, &scan, page);
		else
			snprintf(s->why, sizeof(s->why),
			    "the $all of %s was not read to its end",
			    ctl_http_node(s->peer.http));
	} while (e == ERR_OK && page->n > 0 &&
		 !(page->is_from_rill && page->is_last));
	migrate_source_close(&source);
	return e;
}
