/*
 * group_control - pausing and repositioning a consumer group, and listing its
 * messages in flight.
 */
#include "config.h"

#include "fcgi/http/caching.h"
#include "fcgi/http/filtering.h"
#include "fcgi/http/routes/group_reply.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/events/protobuf.h"
#include "store/process/writer/submit.h"

#define DEFAULT_COUNT 20

static void
pause_group(struct request *r)
{
	group_reply_result(
	    r, group_reply_run(r, &(struct task){.kind = TASK_PAUSE}));
}

static void
resume_group(struct request *r)
{
	group_reply_result(
	    r, group_reply_run(r, &(struct task){.kind = TASK_RESUME}));
}

/* As HTTP gives it, or as gRPC's clients print it. */
static bool
parse_position(struct slice text, int64_t *position)
{
	struct slice rest = text, first = slice_take(&rest, '/');
	int64_t commit, prepare;

	if (rest.p == NULL)
		return header_number(text, position);
	if (!slice_starts(first, "C:") || !slice_starts(rest, "P:") ||
	    !header_number(slice_from(first, 2), &commit) ||
	    !header_number(slice_from(rest, 2), &prepare))
		return false;
	*position = protobuf_to_position((uint64_t)commit, (uint64_t)prepare);
	return true;
}

/* Returns what is wrong with the query, or NULL. */
static const char *
read_target(struct request *r, struct reposition *to)
{
	struct slice number = request_query(r, "number"),
		     position = request_query(r, "position"),
		     time = request_query(r, "time"),
		     end = request_query(r, "to");

	if ((number.n > 0) + (position.n > 0) + (time.n > 0) + (end.n > 0) != 1)
		return "Give exactly one of \"number\", \"position\", \"time\" "
		       "and \"to\".";
	if (number.n > 0 && slice_is(r->args[0], "$all"))
		return "Events in $all have no numbers. Use \"position\".";
	if (number.n > 0 && !header_number(number, &to->value))
		return "\"number\" must be an event number.";
	if (position.n > 0 && !parse_position(position, &to->value))
		return "\"position\" must be a position in $all, such as 41 or "
		       "C:42/P:42.";
	if (time.n > 0 && !filtering_parse_time(time, &to->value))
		return "\"time\" must be a time with a time zone, such as "
		       "2026-01-31T08:00:00Z.";
	if (end.n > 0 && !slice_is(end, "start") && !slice_is(end, "end"))
		return "\"to\" must be \"start\" or \"end\".";
	if (position.n > 0)
		to->kind = REPOSITION_POSITION;
	else if (time.n > 0)
		to->kind = REPOSITION_TIME;
	else if (slice_is(end, "end"))
		to->kind = REPOSITION_END;
	return NULL;
}

static void
seek_group(struct request *r)
{
	struct task t = {.kind = TASK_REPOSITION, .to = {REPOSITION_PLACE, 0}};
	const char *why = read_target(r, &t.to);
	enum err e;

	if (why != NULL)
		fail_because(r, ERR_INVALID, why);
	else if ((e = group_reply_run(r, &t)) == ERR_GROUP_SETTINGS)
		fail_because(r, ERR_INVALID,
		    "That is beyond the end, or was lost by a restore. To skip "
		    "all events so far, seek to the end.");
	else
		group_reply_result(r, e);
}

static void
begin_list(void *request)
{
	buf_reset(&((struct request *)request)->reply.body);
}

/* A status_each_f. */
static enum err
print_list(void *request, const struct status *s)
{
	struct group_doc d = group_reply_document(request);

	group_doc_in_flight(&d, s);
	return ERR_OK;
}

static void
list_in_flight(struct request *r)
{
	struct slice from = request_query(r, "from"),
		     count = request_query(r, "count");
	struct status_query q = {.stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .messages = DEFAULT_COUNT,
	    .begin = begin_list,
	    .each = print_list,
	    .arg = r};
	enum err e;

	caching_never(r);
	if (from.n > 0 && !header_number(from, &q.messages_from))
		fail_because(r, ERR_INVALID,
		    "\"from\" must be the number of a message.");
	else if (count.n > 0 && !(header_positive(count, &q.messages) &&
				    q.messages <= STATUS_MAX_MESSAGES))
		fail_because(r, ERR_INVALID,
		    "\"count\" must be a number from 1 to 100.");
	else if ((e = submit_query(r->server->store, &q)) != ERR_OK)
		group_reply_error(r, e);
}

const struct resource http_group_control_routes[] = {
    {"/subscriptions/*/*/pause", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, pause_group)}},
    {"/subscriptions/*/*/resume", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, resume_group)}},
    {"/subscriptions/*/*/seek", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, seek_group)}},
    {"/subscriptions/*/*/in-flight", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{ASK(&media_json, list_in_flight)}},
    {.path = NULL},
};
