#include "config.h"

#include <string.h>

#include "lib/json/string.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/process/transaction.h"

#define EVENTS 500 /* at once */

struct search {
	struct event_page page;  /* the newest first */
	struct log_position end; /* only events before it count */
	int64_t next;            /* 0: not found yet */
};

static bool
read_half(uint64_t *out, struct slice text, const char *before)
{
	int64_t n;

	if (!slice_starts(text, before) ||
	    !json_int(slice_from(text, strlen(before)), &n) || n < 0)
		return false;
	*out = (uint64_t)n;
	return true;
}

bool
positions_parse(struct log_position *p, const char *text)
{
	struct slice rest = slice_str(text), first = slice_take(&rest, '/');

	if (rest.p != NULL)
		return read_half(&p->commit, first, "C:") &&
		       read_half(&p->prepare, rest, "P:");
	return read_half(&p->commit, first, "") &&
	       read_half(&p->prepare, first, "");
}

static enum err
find_newest(struct txn *tx, void *arg)
{
	struct search *l = arg;
	const struct migrate_event *ev;
	struct stream_record r;
	uint64_t position;
	size_t i;
	enum err e;

	for (i = 0; i < l->page.n; i++) {
		ev = &l->page.events[i];
		if (!log_position_is_before(ev->at, l->end) ||
		    name_is_system(ev->line.stream) ||
		    ev->line.event.number < 0)
			continue;
		if ((e = tbl_streams_get(tx, ev->line.stream, &r)) == ERR_OK)
			e = tbl_events_position(
			    tx, r.id, ev->line.event.number, &position);
		if (e == ERR_OK)
			l->next = (int64_t)position + 1;
		if (e != ERR_NO_STREAM && e != ERR_NO_EVENT)
			return e;
	}
	return ERR_OK;
}

static enum err
search_page(struct search *l, const struct reader_positions *r,
    const struct rpc_read *what)
{
	struct ctl_call call = {0};
	enum err e;

	event_page_fini(&l->page);
	if ((e = rpc_read_get(r->http, what, &call, &l->page)) != ERR_OK)
		ctl_http_complain(&call);
	else if ((e = transaction_read(r->store, find_newest, l)) != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* A backward read omits the event at its start, so that is read first. */
enum err
positions_find(const struct reader_positions *r, struct log_position there,
    bool is_seen, int64_t *next)
{
	struct search l = {.end = {there.commit, there.prepare + is_seen}};
	struct rpc_read what = {
	    .position = there, .count = 1, .timeout_ms = REMOTE_TIMEOUT_MS};
	enum err e = search_page(&l, r, &what);

	what.is_back = true;
	what.count = EVENTS;
	while (e == ERR_OK && l.next == 0 && what.position.commit > 0) {
		e = ctl_progress_is_to_stop() ? ERR_UNAVAILABLE
					      : search_page(&l, r, &what);
		if (e != ERR_OK || l.page.n == 0 ||
		    !log_position_is_before(
			l.page.events[l.page.n - 1].at, what.position))
			break;
		what.position = l.page.events[l.page.n - 1].at;
	}
	event_page_fini(&l.page);
	*next = l.next;
	return e;
}
