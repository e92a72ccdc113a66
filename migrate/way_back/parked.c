#include "config.h"

#include "lib/identity.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/sources/requests.h"
#include "migrate/way_back/parked.h"
#include "migrate/way_back/peer_append.h"
#include "store/bdb/tables/groups.h"
#include "store/events/page.h"
#include "store/groups/parked/list.h"
#include "store/groups/parked/parked.h"
#include "store/process/transaction.h"

#define LINKS 200 /* in one append */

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
way_back_parked_send(const struct migrate_context *c, const struct group_key *k,
    const struct guid *attempt, uint64_t *n)
{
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
		else if (l.n > 0 &&
			 (e = append_links(c->http, k, &l)) == ERR_OK)
			*n += l.n;
	}
	page_free(&l.memory);
	return e;
}
