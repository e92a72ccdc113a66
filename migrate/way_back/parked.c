#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/identity.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/sources/lookup.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/handled.h"
#include "migrate/way_back/mirror_page.h"
#include "migrate/way_back/parked.h"
#include "migrate/way_back/peer_append.h"
#include "migrate/way_back/turn.h"
#include "store/bdb/tables/groups.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/groups/parked/list.h"
#include "store/groups/parked/parked.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define LINKS 200                /* in one append */
#define NEAR  MIRROR_PAGE_EVENTS /* numbers on either side, to search there */

/* A longer reason is left out, so that all fit. */
#define MAX_LINK_BYTES (PEER_MAX_APPEND / LINKS)

struct links {
	const struct guid *attempt;
	struct event events[LINKS];
	size_t n;
	struct page *memory;
	enum err outcome;
};

static void
forget_links(void *arg)
{
	struct links *l = arg;

	page_reset(l->memory);
	l->n = 0;
	l->outcome = ERR_OK;
}

static void
keep_link(void *arg, const struct entry *parked)
{
	struct links *l = arg;
	struct event *ev = &l->events[l->n++];
	const struct guid name[2] = {*l->attempt, parked->event.id};

	assert(l->n <= LINKS);
	*ev = parked->event;
	guid_from_name(&ev->id, slice(name, sizeof(name)));
	if (peer_event_size(ev) > MAX_LINK_BYTES)
		ev->metadata = slice_str("{}");
	if (page_copy(l->memory, ev->type, &ev->type) != ERR_OK ||
	    page_copy(l->memory, ev->data, &ev->data) != ERR_OK ||
	    page_copy(l->memory, ev->metadata, &ev->metadata) != ERR_OK)
		l->outcome = ERR_NO_MEMORY;
}

/* The event that a link leads to here. */
struct target {
	struct slice stream;
	struct event event;
	struct page *memory;
};

static enum err
read_target(struct txn *tx, void *arg)
{
	struct target *t = arg;
	struct stream s;
	const enum err e = stream_lookup(tx, t->stream, &s);

	page_reset(t->memory);
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_NO_EVENT;
	return e == ERR_OK ? stream_read_shown(tx, &s, t->memory, &t->event)
			   : e;
}

/* Its number there, within some distance.  ERR_NO_EVENT: it has none. */
static enum err
find_there(struct ctl_http *h, const struct target *t, int64_t distance,
    int64_t *number)
{
	const struct lookup peer = {.http = h};
	const int64_t last = t->event.number + distance;
	struct stream_lookup l = {
	    .stream = t->stream, .from = MAX(t->event.number - distance, 0)};
	struct event_page page;
	enum err e = ERR_NO_EVENT, reading;
	size_t i;

	while (e == ERR_NO_EVENT && l.from <= last) {
		l.count = (size_t)(last - l.from) + 1;
		if ((reading = lookup_stream(&peer, &l, &page)) != ERR_OK)
			return reading;
		for (i = 0; i < page.n && e != ERR_OK; i++)
			if (handled_is_same(
				&t->event, &page.events[i].line.event)) {
				*number = page.events[i].line.event.number;
				e = ERR_OK;
			}
		event_page_fini(&page);
	}
	return e;
}

/* One that leads nowhere here stays as it is.  Fails as find_there(). */
static enum err
relink(const struct turn *turn, struct links *l, struct target *t,
    struct event *link)
{
	char text[STREAM_MAX_META_NAME + 24];
	int64_t number;
	enum err e;

	if (!link_parse(link, &t->event.number, &t->stream) ||
	    t->event.number < 0 || name_is_reserved(t->stream))
		return ERR_OK;
	e = transaction_read(turn->context.store, read_target, t);
	if (e == ERR_NO_EVENT || (e == ERR_OK && !turn->may_be_renumbered &&
				     !handled_is_output(&t->event)))
		return ERR_OK;
	if (e != ERR_OK) {
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
		return e;
	}
	if ((e = find_there(turn->context.http, t, 0, &number)) !=
		ERR_NO_EVENT ||
	    (e = find_there(turn->context.http, t, NEAR, &number)) != ERR_OK)
		return e;
	snprintf(text, sizeof(text), "%" PRId64 "@%.*s", number,
	    (int)t->stream.n, t->stream.p);
	return page_copy(l->memory, slice_str(text), &link->data);
}

/* A link whose event is not there would replay another one. */
static enum err
relink_all(const struct turn *turn, struct links *l, uint64_t *left)
{
	struct target t = {.memory = page_new()};
	enum err e = ERR_OK;
	size_t i, kept = 0;

	for (i = 0; i < l->n && e == ERR_OK; i++) {
		if ((e = relink(turn, l, &t, &l->events[i])) == ERR_OK) {
			l->events[kept++] = l->events[i];
		} else if (e == ERR_NO_EVENT) {
			++*left;
			e = ERR_OK;
		}
	}
	l->n = kept;
	page_free(&t.memory);
	return e;
}

/* Should a retry be written again, a message is only parked twice. */
static enum err
append_links(struct ctl_http *h, const struct group_key *k, struct links *l)
{
	char name[STREAM_MAX_NAME];
	struct peer peer = {.http = h};
	struct peer_append a = {.stream = parked_stream(name, k),
	    .expected = PEER_ANY,
	    .events = l->events,
	    .n = l->n};
	enum err e;

	do
		e = peer_append(&peer, &a);
	while (e == ERR_UNAVAILABLE &&
	       ctl_http_retry(h, &peer.call, REMOTE_TIMEOUT_MS));
	if (e != ERR_OK)
		ctl_http_complain(&peer.call);
	return e;
}

enum err
way_back_parked_send(const struct turn *turn, const struct group_key *k,
    const struct guid *attempt, struct parked_counts *counts)
{
	const struct migrate_context *c = &turn->context;
	struct links l = {.attempt = attempt, .memory = page_new()};
	struct parked_list list = {.stream = group_key_stream(k),
	    .name = group_key_name(k),
	    .who = identity_server(),
	    .n = LINKS,
	    .begin = forget_links,
	    .each = keep_link,
	    .arg = &l};
	enum err e = ERR_OK;

	for (; e == ERR_OK && list.from >= 0; list.from = list.next) {
		e = transaction_read(c->store, parked_list_read, &list);
		if (e != ERR_OK || (e = l.outcome) != ERR_OK)
			ctl_text_fail(0, "parked messages cannot be read: %s",
			    err_text(e));
		else if (ctl_progress_is_to_stop())
			e = ERR_UNAVAILABLE;
		else if ((e = relink_all(turn, &l, &counts->left)) == ERR_OK &&
			 l.n > 0 &&
			 (e = append_links(c->http, k, &l)) == ERR_OK)
			counts->sent += l.n;
	}
	page_free(&l.memory);
	return e;
}
