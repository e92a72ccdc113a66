/*
 * operations - Operations and Monitoring: scavenging, the node's role, and its
 * statistics.
 */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/operations.h"
#include "fcgi/service/stats/statistics.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "protocol/operations.pb-c.h"
#include "store/events/protobuf.h"

#define MAX_BYTES 1024 /* of a message */

/* Between two responses with statistics, in milliseconds. */
#define MIN_PERIOD 100
#define MAX_PERIOD 86400000

static void
add_scavenge(struct request *r, Pb__ScavengeState state, const char *id)
{
	Pb__ScavengeResponse m = PB__SCAVENGE_RESPONSE__INIT;

	m.state = state;
	m.id = protobuf_bytes(slice_str(id));
	protobuf_add(&r->reply.body, &m.base);
}

/* The client's options for threads and chunks have no meaning here. */
static void
start_scavenge(struct request *r)
{
	struct operations_pass pass;

	if (call_read_only(r, MAX_BYTES) && operations_scavenge(r, &pass))
		add_scavenge(r,
		    pass.is_new ? PB__SCAVENGE_STATE__SCAVENGE_BEGUN
				: PB__SCAVENGE_STATE__SCAVENGE_UNDER_WAY,
		    pass.id);
}

static void
stop_scavenge(struct request *r)
{
	const Pb__StopScavengeRequest *m =
	    call_message(r, &pb__stop_scavenge_request__descriptor, MAX_BYTES);
	struct slice id = slice_str("");
	struct operations_pass pass;

	if (m == NULL)
		return;
	if (m->options != NULL && m->options->id.len > 0)
		id = protobuf_text(m->options->id);
	r->failure.scavenge_id = id;
	if (operations_stop_scavenge(r, id, &pass))
		add_scavenge(r, PB__SCAVENGE_STATE__SCAVENGE_STOPPED, pass.id);
}

static void
restart_groups(struct request *r)
{
	if (call_read_only(r, MAX_BYTES) && groups_restart(r))
		protobuf_add_empty(&r->reply.body);
}

/* Indexes have no parts to merge. */
static void
confirm(struct request *r)
{
	if (call_read_only(r, MAX_BYTES) && operations_check_right(r))
		protobuf_add_empty(&r->reply.body);
}

static void
shut_down(struct request *r)
{
	if (call_read_only(r, MAX_BYTES) && operations_shut_down(r))
		protobuf_add_empty(&r->reply.body);
}

static void
resign(struct request *r)
{
	if (call_read_only(r, MAX_BYTES) && operations_resign(r))
		protobuf_add_empty(&r->reply.body);
}

static void
set_priority(struct request *r)
{
	const Pb__PriorityRequest *m =
	    call_message(r, &pb__priority_request__descriptor, MAX_BYTES);

	if (m != NULL && operations_set_priority(r, m->priority))
		protobuf_add_empty(&r->reply.body);
}

static void
add_statistics(struct request *r)
{
	Pb__StatsResponse m = PB__STATS_RESPONSE__INIT;
	Pb__Pair pairs[STATISTICS_MAX], *list[STATISTICS_MAX];
	struct statistics s;
	size_t i;

	statistics_read(&s, r->server);
	for (i = 0; i < s.n; i++) {
		if (s.all[i].is_null)
			continue;
		list[m.n_stats++] = &pairs[i];
		pairs[i] = (Pb__Pair)PB__PAIR__INIT;
		pairs[i].key = protobuf_bytes(slice_str(s.all[i].key));
		pairs[i].value = protobuf_bytes(slice_str(s.all[i].value));
	}
	m.stats = list;
	protobuf_add(&r->reply.body, &m.base);
}

/* The request's context is the period at which the client wants them. */
static bool
begin_statistics(struct request *r)
{
	const Pb__StatsRequest *m =
	    call_message(r, &pb__stats_request__descriptor, MAX_BYTES);
	int64_t *period;

	if (m == NULL)
		return false;
	r->context = period = xmalloc(sizeof(*period));
	r->free_context = free;
	*period =
	    m->period_ms > MAX_PERIOD ? MAX_PERIOD : (int64_t)m->period_ms;
	if (*period < MIN_PERIOD)
		*period = MIN_PERIOD;
	return true;
}

/* Runs once for each message, for as long as the client listens. */
static void
stream_statistics(struct request *r)
{
	if ((r->context == NULL && !begin_statistics(r)) ||
	    !statistics_may_read(r) || !streaming_take_slot(r, WAIT_LIVE))
		return;
	add_statistics(r);
	streaming_send(r);
	if (!streaming_wait(r, clock_mono_ms() + *(int64_t *)r->context))
		fail_because(r, ERR_UNAVAILABLE,
		    "The node is restarting. Retry the request.");
}

#define OPERATIONS "/event_store.client.operations.Operations/"

const struct grpc_method grpc_operations_methods[] = {
    {OPERATIONS "StartScavenge", CALLERS_USUAL, start_scavenge, HANDLER_WAITS,
	false},
    {OPERATIONS "RestartPersistentSubscriptions", CALLERS_USUAL, restart_groups,
	HANDLER_WAITS, false},
    {OPERATIONS "ResignNode", CALLERS_USUAL, resign, HANDLER_WAITS, false},
    {OPERATIONS "SetNodePriority", CALLERS_USUAL, set_priority, HANDLER_WAITS,
	false},
    {OPERATIONS "StopScavenge", CALLERS_USUAL, stop_scavenge, HANDLER_WAITS,
	false},
    {OPERATIONS "MergeIndexes", CALLERS_USUAL, confirm, HANDLER_READS, false},
    {OPERATIONS "Shutdown", CALLERS_USUAL, shut_down, HANDLER_WAITS, false},
    {"/event_store.client.monitoring.Monitoring/Stats", CALLERS_ENDPOINTS,
	stream_statistics, HANDLER_READS, false},
    {.path = NULL},
};
