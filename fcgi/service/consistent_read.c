#include "config.h"

#include <inttypes.h>

#include "fcgi/auth/auth.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/master.h"
#include "store/events/filter.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "store/read/feed_read.h"

/*
 * How long a read waits for its minimum position, unless it polls for longer.
 */
#define LAG_WAIT_S 5

bool
read_check_name(struct request *r, struct slice stream)
{
	const char *why;

	return name_check(stream, &why) ||
	       fail_titled(r, ERR_INVALID, "Invalid stream name", why);
}

bool
read_check_filter(struct request *r, const struct filter *f)
{
	const char *why;
	enum err e = filter_check_indexes(f, &why);

	if (e == ERR_NO_INDEX)
		r->failure.stream = filter_secondary_index(f);
	return e == ERR_OK || fail_because(r, e, why);
}

/* False: the request waits, or has failed. */
static bool
has_reached_position(struct request *r, const struct read_options *o)
{
	uint64_t end = 0;
	enum err e;

	poll_look(r, slice_str("$all"));
	if ((e = transaction_read_end(r->server->store, &end)) != ERR_OK)
		return fail_with(r, e);
	if (end > (uint64_t)o->min_position)
		return true;
	if (!poll_wait(r, o->poll_s > LAG_WAIT_S ? o->poll_s : LAG_WAIT_S))
		fail_with(r, ERR_LAGGING);
	return false;
}

static void
count_read(const struct request *r, const struct feed_read *rd)
{
	if (page_count(rd->page) > 0)
		tally_read(store_tally(r->server->store), page_count(rd->page),
		    page_bytes(rd->page));
}

bool
read_consistently(struct request *r, struct consistent_read *read)
{
	const struct read_options *o = read->options;

	if (o->min_position >= 0 && !has_reached_position(r, o))
		return false;
	if (read->stream.n > 0)
		poll_look(r, read->stream);
	read->outcome =
	    (o->require_master ? transaction_as_master : transaction_read)(
		r->server->store, read->body, read->arg);
	if (read->outcome == ERR_NOT_MASTER || read->outcome == ERR_NO_MASTER)
		return master_redirect(r);
	if (read->outcome == ERR_OK && read->body == feed_read_run)
		count_read(r, read->arg);
	if (read->outcome == ERR_NO_INDEX && read->body == feed_read_run)
		r->failure.stream = filter_secondary_index(
		    ((struct feed_read *)read->arg)->source.filter);
	return auth_holds(r);
}

bool
read_or_fail(struct request *r, struct consistent_read *read)
{
	return read_consistently(r, read) &&
	       (read->outcome == ERR_OK || read_fail(r, read->outcome));
}

bool
read_page_within(
    struct request *r, struct consistent_read *read, size_t max_bytes)
{
	struct feed_read *rd = read->arg;
	bool is_read;

	read->body = feed_read_run;
	page_limit(r->page, rd->n > 1 ? max_bytes : PAGE_MAX_BYTES);
	while ((is_read = read_consistently(r, read)) &&
	       read->outcome == ERR_TOO_LARGE && rd->n > 1) {
		rd->n /= 4;
		if (rd->n <= 1)
			page_limit(r->page, PAGE_MAX_BYTES);
		rd->n += rd->n == 0;
	}
	page_limit(r->page, PAGE_MAX_BYTES);
	return is_read;
}

/* A transaction_f.  The other indexes wait until the default ones are built. */
static enum err
find_build_progress(struct txn *tx, void *arg)
{
	struct indexed_position *reach = arg;
	enum err e = source_indexed(tx, reach);

	if (e != ERR_OK || reach->position < reach->end)
		return e;
	return source_progress(tx, reach);
}

bool
read_fail(struct request *r, enum err e)
{
	struct indexed_position reach;

	if (e == ERR_BEHIND)
		e = transaction_read(
		    r->server->store, find_build_progress, &reach);
	if (e != ERR_OK)
		return fail_with(r, e);
	return fail_format(r, ERR_BEHIND,
	    "The indexes are being built: they have reached position %" PRIu64
	    " of %" PRIu64 ".",
	    reach.position, reach.end);
}

bool
read_catch_up(struct request *r, struct read_options *o)
{
	struct store *st = r->server->store;

	if (!o->require_master || !role_has_peers(store_role(st)) ||
	    role_is_master(store_role(st), NULL))
		return true;
	o->require_master = false;
	return submit_catch_up(st) == ERR_OK || master_redirect(r);
}

bool
read_confirm_end(struct request *r)
{
	struct store *st = r->server->store;
	struct role_view v;

	if (!role_has_peers(store_role(st)))
		return true;
	role_look(store_role(st), &v);
	return (v.kind != ROLE_NONE && submit_confirm_end(st) == ERR_OK) ||
	       fail_because(r, ERR_LAGGING,
		   "This node does not have the event to resume from, and "
		   "cannot catch up with a master; retry, or use another "
		   "node.");
}

bool
read_check_index_place(struct request *r, struct consistent_read *read)
{
	const struct feed_read *rd = read->arg;

	if (!rd->may_be_lost || rd->source.is_own)
		return true;
	return read_confirm_end(r) && read_consistently(r, read) &&
	       (!rd->may_be_lost ||
		   fail_because(r, ERR_PAST_END, READ_NUMBER_IS_LOST));
}

static enum err
open_source(struct txn *tx, void *source)
{
	return source_open(tx, source);
}

enum err
read_source(struct request *r, struct source *s)
{
	return transaction_read(r->server->store, open_source, s);
}
