#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/terminal/text.h"
#include "migrate/numbering/index_wait.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "migrate/sources/requests.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/events/index_name.h"
#include "store/events/link_format.h"
#include "store/index/merge.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define MAX_LOOKUPS 1000  /* consecutive entries */
#define INDEX_MS    60000 /* to wait for an index that is being built */
#define ALL         "$all/"

struct search {
	struct index_name index;
	struct slice links;  /* the stream of links */
	int64_t at;          /* the link's number there */
	struct buf target;   /* what it leads to */
	struct slice stream; /* of that */
	int64_t event;
	int64_t number; /* found */
};

/* Read STREAM/NUMBER, of an index. */
static bool
read_place(struct search *s, const char *place)
{
	const char *slash = strrchr(place, '/');
	char *end;

	if (slash == NULL || slash[1] < '0' || slash[1] > '9')
		return false;
	s->at = strtoll(slash + 1, &end, 10);
	s->links = slice(place, (size_t)(slash - place));
	return *end == '\0' && index_name_parse(s->links, &s->index);
}

/*
 * Find out which event the other server has there; ERR_NO_EVENT: none, or not
 * any more.
 */
static enum err
fetch_entry(struct search *s, struct ctl_http *http)
{
	struct event link = {.type = slice_str(LINK_TYPE)};
	enum err e = remote_link(http, s->links, s->at, &s->target);

	link.data = buf_slice(&s->target);
	if (e == ERR_OK && (!link_parse(&link, &s->event, &s->stream) ||
			       slice_eq(s->stream, s->links)))
		e = ERR_NO_EVENT;
	return e;
}

/* ERR_NO_EVENT: it is not here. */
static enum err
find_event_here(struct txn *tx, void *arg)
{
	struct search *s = arg;
	struct index_key key;
	struct stream stream;
	struct index_entry event = {.number = s->event};
	enum err e = stream_lookup(tx, s->stream, &stream);

	if (e == ERR_OK)
		e = tbl_events_position(
		    tx, stream.id, s->event, &event.position);
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_NO_EVENT;
	if (e != ERR_OK)
		return e;
	event.stream_id = stream.id;
	index_key_make(&key, &s->index);
	e = index_merge_find_event(tx, &key, &event, &s->number);
	return e == ERR_NO_EVENT
		   ? index_merge_find(tx, &key, event.position, &s->number)
		   : e;
}

/*
 * What was deleted or scavenged there is in no index here.  Then the event
 * before it is as good, since nothing stands between them.
 */
static enum err
go_back(struct search *s, const struct reader_positions *r)
{
	int64_t last = s->at > MAX_LOOKUPS ? s->at - MAX_LOOKUPS : 0;
	enum err e;

	do {
		if ((e = fetch_entry(s, r->http)) == ERR_OK)
			e = transaction_read(r->store, find_event_here, s);
	} while (e == ERR_NO_EVENT && s->at-- > last);
	if (e == ERR_NO_EVENT && s->at < 0)
		e = ERR_NO_STREAM;
	if (e == ERR_NO_EVENT || e == ERR_NO_STREAM)
		ctl_text_fail(0,
		    "none of the events in %.*s up to that number is in this "
		    "store",
		    (int)s->links.n, s->links.p);
	return e;
}

/* Clients of gRPC count from 1, so theirs is that of the next event here. */
static enum err
find_in_all(
    const struct reader_positions *r, const char *text, int64_t *position)
{
	struct log_position there;

	if (!ctl_http_is_grpc(r->http))
		ctl_text_fail(0,
		    "a position in $all can only be looked up over gRPC: "
		    "give the server as esdb://HOST:PORT");
	else if (!positions_parse(&there, text))
		ctl_text_fail(0,
		    "--reader takes a position in $all as '$all/1234' or "
		    "'$all/C:1234/P:1200'");
	else
		return positions_find(r, there, true, position);
	return ERR_INVALID;
}

enum err
reader_positions_find(
    const struct reader_positions *r, const char *place, int64_t *number)
{
	struct search s = {.number = -1};
	enum err e;

	if (r->http == NULL) {
		ctl_text_fail(0,
		    "this store does not have the folder's numbers; to "
		    "translate one, start the old server and give its address");
		return ERR_INVALID;
	}
	if (slice_starts(slice_str(place), ALL))
		return find_in_all(r, place + strlen(ALL), number);
	if (!read_place(&s, place) || index_lists_streams(s.index.kind)) {
		ctl_text_fail(0, "--reader takes a stream of links and a "
				 "number, such as '$ce-order/1234'");
		return ERR_INVALID;
	}
	e = index_wait(r->store, &s.index, INDEX_MS);
	if (e != ERR_OK) {
		ctl_text_fail(0, "the index cannot be read: %s", err_text(e));
		return e;
	}
	e = go_back(&s, r);
	*number = s.number;
	buf_fini(&s.target);
	return e;
}

enum err
reader_positions_keep(
    const struct reader_positions *r, const char *place, int64_t *number)
{
	struct log_position position;
	struct search s;

	if (slice_starts(slice_str(place), ALL) &&
	    positions_parse(&position, place + strlen(ALL))) {
		if (position.prepare < position.commit &&
		    position.prepare > 0 && r->http != NULL &&
		    ctl_http_is_grpc(r->http))
			return positions_find(r, position, true, number);
		/* Without the server, repeat the whole transaction. */
		*number = (int64_t)position.commit -
			  (position.prepare < position.commit);
	} else if (read_place(&s, place)) {
		*number = s.at;
	} else {
		ctl_text_fail(0,
		    "--reader takes a stream of links and a number, such as "
		    "'$ce-order/1234', or a position in $all as '$all/1234' "
		    "or '$all/C:1234/P:1200'");
		return ERR_INVALID;
	}
	return ERR_OK;
}
