/*
 * operations - Operations and Monitoring: gRPC clients look after the
 * node, and see how it does.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/operations.h"
#include "fcgi/service/sending.h"
#include "fcgi/service/statistics.h"
#include "protocol/operations.pb-c.h"
#include "store/base/clock.h"
#include "store/base/json.h"
#include "store/events/message.h"

#define MOST_BYTES      1024 /* of a message */
#define MOST_STATISTICS 64

/* Between two answers with statistics, in milliseconds. */
#define LEAST_PERIOD 100
#define MOST_PERIOD  86400000

/* Who asks lacks a right: the reply says so as HTTP does. */
static void
refuse_right(struct request *r)
{
	if (r->reply.status == 401)
		grpc_refuse_as(&r->reply, GRPC_DENIED, "access-denied");
}

/* What the client says of threads and chunks means nothing here. */
static void
start_scavenge(struct request *r)
{
	Pb__ScavengeResponse m = PB__SCAVENGE_RESPONSE__INIT;
	char id[BUF_INT_SIZE];
	int64_t pass;

	if (!call_read_only(r, MOST_BYTES))
		return;
	if (!operating_scavenge(r, &pass)) {
		refuse_right(r);
		return;
	}
	if (pass == 0)
		m.state = PB__SCAVENGE_STATE__SCAVENGE_UNDER_WAY;
	else
		m.id = message_bytes(slice(id, buf_print_int(id, pass)));
	message_add(&r->reply.body, &m.base);
}

/* There is nothing to restart: a consumer group is what its rows say. */
static void
restart_groups(struct request *r)
{
	if (!call_read_only(r, MOST_BYTES))
		return;
	if (operating_may(r))
		message_add_nothing(&r->reply.body);
	else
		refuse_right(r);
}

static void
resign(struct request *r)
{
	if (!call_read_only(r, MOST_BYTES))
		return;
	if (operating_may(r) && operating_resign(r))
		message_add_nothing(&r->reply.body);
	else
		refuse_right(r);
}

static void
set_priority(struct request *r)
{
	const Pb__PriorityRequest *m =
	    call_message(r, &pb__priority_request__descriptor, MOST_BYTES);

	if (m == NULL)
		return;
	if (operating_may(r) && operating_set_priority(r, m->priority))
		message_add_nothing(&r->reply.body);
	else
		refuse_right(r);
}

/* Say what to do instead of what Rill does not do by gRPC. */
static void
refuse_operation(struct request *r)
{
	static const struct {
		const char *name, *why;
	} others[] = {
	    {"StopScavenge", "Scavenging cannot be stopped; appends and reads "
			     "continue while it runs."},
	    {"Shutdown", "Stop the node's services on its machine."},
	    {"MergeIndexes", "There is nothing to merge."},
	};
	const size_t n = sizeof(others) / sizeof(others[0]);
	size_t i = 0;

	while (i < n && !slice_is(r->args[0], others[i].name))
		i++;
	reply_refuse(&r->reply, 404,
	    i < n ? others[i].why : "There is no such operation.");
}

/* All of them; a text among them needs no escapes. */
static void
add_statistics(struct request *r)
{
	const struct statistics_form form = {.is_flat = true};
	Pb__StatsResponse m = PB__STATS_RESPONSE__INIT;
	Pb__Pair pairs[MOST_STATISTICS], *list[MOST_STATISTICS];
	struct json_value all, v;
	struct json_iter it;
	struct buf json = {0};
	struct slice name;

	statistics_print(&json, r->server, &form);
	if (json_parse(&all, buf_slice(&json), NULL))
		json_iter_init(&it, all);
	else
		buf_fail(&json);
	while (!buf_failed(&json) && m.n_stats < MOST_STATISTICS &&
	       json_iter_member(&it, &name, &v)) {
		if (v.kind == JSON_STRING)
			v.text = slice(v.text.p + 1, v.text.n - 2);
		list[m.n_stats] = &pairs[m.n_stats];
		pairs[m.n_stats] = (Pb__Pair)PB__PAIR__INIT;
		pairs[m.n_stats].key = message_bytes(name);
		pairs[m.n_stats].value = message_bytes(v.text);
		m.n_stats++;
	}
	m.stats = list;
	message_add(&r->reply.body, &m.base);
	buf_fini_part(&json, &r->reply.body);
}

/* Read the call; the request remembers how often its client wants to hear. */
static bool
begin_statistics(struct request *r)
{
	const Pb__StatsRequest *m =
	    call_message(r, &pb__stats_request__descriptor, MOST_BYTES);
	uint64_t period;

	if (m == NULL)
		return false;
	period = m->period_ms;
	r->pieces.next = period < LEAST_PERIOD  ? LEAST_PERIOD
			 : period > MOST_PERIOD ? MOST_PERIOD
						: (int64_t)period;
	return true;
}

/*
 * Runs once for each answer, and waits in between without a thread, for as long
 * as the client listens.
 */
static void
tell_statistics(struct request *r)
{
	if (!r->pieces.has_begun && !begin_statistics(r))
		return;
	if (!statistics_may_look(r)) {
		refuse_right(r);
		return;
	}
	if (!sending_has_place(r, PARKING_LIVE))
		return;
	add_statistics(r);
	pieces_send(r);
	if (!parking_may_wait(r)) {
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "The node is restarting. Retry the request.");
		return;
	}
	r->wait.deadline = clock_mono_ms() + r->pieces.next;
	r->poll.waited++;
	request_step(r, REQUEST_WAITING);
}

#define OPERATIONS "/event_store.client.operations.Operations/"

const struct resource h_grpc_operations_resources[] = {
    {OPERATIONS "StartScavenge", CALL(RESOURCE_WAITS, start_scavenge)},
    {OPERATIONS "RestartPersistentSubscriptions",
	CALL(RESOURCE_READS, restart_groups)},
    {OPERATIONS "ResignNode", CALL(RESOURCE_WAITS, resign)},
    {OPERATIONS "SetNodePriority", CALL(RESOURCE_WAITS, set_priority)},
    {OPERATIONS "*", CALL(RESOURCE_READS, refuse_operation)},
    {"/event_store.client.monitoring.Monitoring/Stats",
	CALL(RESOURCE_READS, tell_statistics)},
    {.path = NULL},
};
