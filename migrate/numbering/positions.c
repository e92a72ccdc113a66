#include "config.h"

#include <string.h>

#include "lib/json/string.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/sources/grpc_read.h"
#include "migrate/sources/requests.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/text.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/process/transaction.h"

#define EVENTS 500 /* at once */

struct looking {
	struct ctl_part part;    /* the newest first */
	struct ctl_position end; /* only events before it count */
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
ctl_positions_read(struct ctl_position *p, const char *text)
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
	struct looking *l = arg;
	const struct ctl_part_event *ev;
	struct stream_record r;
	uint64_t position;
	size_t i;
	enum err e;

	for (i = 0; i < l->part.n; i++) {
		ev = &l->part.events[i];
		if (!ctl_position_is_before(ev->at, l->end) ||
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
look_through(struct looking *l, const struct ctl_readers *r,
    const struct ctl_reading *what)
{
	struct ctl_call call = {0};
	enum err e;

	ctl_part_fini(&l->part);
	if ((e = ctl_reading_get(r->http, what, &call, &l->part)) != ERR_OK)
		ctl_http_complain(&call);
	else if ((e = run_read(r->store, find_newest, l)) != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

/* Going back from a position leaves out the event at it, so that comes first.
 */
enum err
ctl_positions_find(const struct ctl_readers *r, struct ctl_position there,
    bool is_seen, int64_t *next)
{
	struct looking l = {.end = {there.commit, there.prepare + is_seen}};
	struct ctl_reading what = {.position = there,
	    .count = 1,
	    .patience_ms = CTL_ASKING_PATIENCE_MS};
	enum err e = look_through(&l, r, &what);

	what.is_back = true;
	what.count = EVENTS;
	while (e == ERR_OK && l.next == 0 && what.position.commit > 0) {
		e = ctl_progress_is_to_stop() ? ERR_UNAVAILABLE
					      : look_through(&l, r, &what);
		if (e != ERR_OK || l.part.n == 0 ||
		    !ctl_position_is_before(
			l.part.events[l.part.n - 1].at, what.position))
			break;
		what.position = l.part.events[l.part.n - 1].at;
	}
	ctl_part_fini(&l.part);
	*next = l.next;
	return e;
}
