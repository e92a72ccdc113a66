#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/auth/auth.h"
#include "fcgi/http/options.h"
#include "fcgi/http/redirect.h"
#include "fcgi/server/poll.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/read.h"
#include "store/node/run.h"
#include "store/streams/reading.h"

/*
 * Whether to read now.  If not, the request waits or the reply is complete, as
 * with consistent_read().
 */
static bool
has_come_to(struct request *r, const struct options *o)
{
	/* A long poll waits for an event as well, in the same time. */
	int64_t seconds = o->poll_s > READ_WAIT_S ? o->poll_s : READ_WAIT_S;
	uint64_t end = 0;
	enum err e;

	poll_look(r, slice_str("$all"));
	e = run_read_end(r->server->store, &end);
	if (e == ERR_OK && end > (uint64_t)o->min_position)
		return true;
	if (e != ERR_OK)
		reply_error(&r->reply, e);
	else if (!poll_wait(r, seconds))
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "This node has not yet reached the position in "
		    "ES-MinimumPosition; retry, or use another node.");
	return false;
}

bool
consistent_read(struct request *r, struct consistent_read *read)
{
	const struct options *o = read->options;

	if (o->min_position >= 0 && !has_come_to(r, o))
		return false;
	if (read->stream.n > 0)
		poll_look(r, read->stream);
	read->outcome = (o->require_master ? run_as_master : run_read)(
	    r->server->store, read->body, read->arg);
	if (read->outcome != ERR_NOT_MASTER && read->outcome != ERR_NO_MASTER)
		return auth_holds(r);
	redirect_to_master(r);
	return false;
}

bool
consistent_read_fitting(
    struct request *r, struct consistent_read *read, size_t most)
{
	struct reading *rd = read->arg;
	bool is_read;

	read->body = reading_run;
	page_limit(r->page, rd->n > 1 ? most : PAGE_MAX_BYTES);
	while ((is_read = consistent_read(r, read)) &&
	       read->outcome == ERR_TOO_LARGE && rd->n > 1) {
		rd->n /= 4;
		if (rd->n <= 1)
			page_limit(r->page, PAGE_MAX_BYTES);
		rd->n += rd->n == 0;
	}
	page_limit(r->page, PAGE_MAX_BYTES);
	return is_read;
}

void
consistent_read_refuse(struct request *r, enum err e)
{
	struct index_reach reach;
	char why[160];

	if (e == ERR_BEHIND)
		e = run_read(r->server->store, source_reach, &reach);
	if (e != ERR_OK) {
		reply_error(&r->reply, e);
		return;
	}
	snprintf(why, sizeof(why),
	    "The indexes are being built: they have reached position %" PRIu64
	    " of %" PRIu64 ".",
	    reach.position, reach.end);
	reply_refuse_why(&r->reply, 503, "Server Is Not Ready", why);
}

bool
consistent_read_whole(struct request *r, struct consistent_read *read)
{
	if (!consistent_read(r, read))
		return false;
	if (read->outcome != ERR_OK)
		consistent_read_refuse(r, read->outcome);
	return read->outcome == ERR_OK;
}
