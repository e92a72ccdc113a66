#include "config.h"

#include <stdio.h>

#include "fcgi/http/metrics/kurrentdb_names.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/node_info.h"
#include "fcgi/service/operations.h"
#include "fcgi/service/stats/inventory.h"
#include "fcgi/service/stats/snapshot.h"
#include "lib/clock.h"
#include "lib/prometheus.h"
#include "store/process/transaction.h"
#include "store/read/source.h"

#define AGENT_TIMEOUT_MS 1000
#define LABELS_SIZE      64

#define READ    "activity=\"read\""
#define WRITTEN "activity=\"written\""
#define APPEND  "activity=\"append\""
#define GOOD    ",status=\"successful\""
#define BAD     ",status=\"failed\""
#define RANGE   "range=\"16-20 seconds\"" /* of tally.h's peaks */

struct scrape {
	const struct snapshot *now;
	const struct inventory *inventory;
	const char *node, *index, *scavenge; /* statuses; NULL: not known */
};

static void
find_statuses(struct scrape *s, struct request *r)
{
	struct operations_latest pass;
	struct indexed_position indexed;

	s->node = node_info_state_name(
	    node_info_state(r->server), CONF_STATES_LEADER);
	if (!s->now->is_open)
		return;
	if (transaction_read(r->server->store, source_progress, &indexed) ==
	    ERR_OK)
		s->index =
		    indexed.position < indexed.end ? "Rebuilding" : "Idle";
	if (operations_own_scavenge(r, AGENT_TIMEOUT_MS, &pass) == ERR_OK)
		s->scavenge = pass.is_running ? "Scavenging" : "Idle";
}

static void
print_status(struct prometheus *p, const char *name, const char *status)
{
	char labels[LABELS_SIZE];

	if (status == NULL)
		return;
	snprintf(
	    labels, sizeof(labels), "name=\"%s\",status=\"%s\"", name, status);
	prometheus_int(
	    p, labels, (uint64_t)(clock_now_ticks() / CLOCK_TICKS_PER_S));
}

static void
print_calls(struct prometheus *p, const struct snapshot *s)
{
	const uint64_t *n = s->sums.calls;
	const struct tally_times *good = s->sums.good_calls,
				 *bad = s->sums.failed_calls;
	uint64_t failed = n[TALLY_CALL_FAILED] + n[TALLY_CALL_UNIMPLEMENTED] +
			  n[TALLY_CALL_LATE];

	prometheus_counter(p, "incoming_grpc_calls", "gRPC calls that ended.");
	prometheus_int(p, "kind=\"total\"", n[TALLY_CALL_OK] + failed);
	prometheus_int(p, "kind=\"failed\"", n[TALLY_CALL_FAILED]);
	prometheus_int(
	    p, "kind=\"unimplemented\"", n[TALLY_CALL_UNIMPLEMENTED]);
	prometheus_int(p, "kind=\"deadline-exceeded\"", n[TALLY_CALL_LATE]);
	prometheus_gauge(p, "current_incoming_grpc_calls", "Open gRPC calls.");
	prometheus_int(p, "", (uint64_t)s->living.open_calls);
	prometheus_histogram(p, "grpc_method_duration_seconds",
	    "Duration of reads and appends by gRPC.");
	prometheus_buckets(
	    p, READ GOOD, good[TALLY_READ].buckets, good[TALLY_READ].us);
	prometheus_buckets(
	    p, READ BAD, bad[TALLY_READ].buckets, bad[TALLY_READ].us);
	prometheus_buckets(
	    p, APPEND GOOD, good[TALLY_APPEND].buckets, good[TALLY_APPEND].us);
	prometheus_buckets(
	    p, APPEND BAD, bad[TALLY_APPEND].buckets, bad[TALLY_APPEND].us);
	prometheus_gauge(p, "kestrel_connections",
	    "Open connections to the port for HTTP and gRPC.");
	prometheus_int(p, "", s->sampled.http_connections);
}

static void
print_traffic(struct prometheus *p, const struct snapshot *s)
{
	prometheus_counter(p, "io_events", "Events read and written.");
	prometheus_int(p, READ, s->sums.events_read);
	prometheus_int(p, WRITTEN, s->sums.counts[TALLY_EVENTS]);
	prometheus_counter(p, "io_bytes", "Bytes of events read and written.");
	prometheus_int(p, READ, s->sums.bytes_read);
	prometheus_int(p, WRITTEN, s->sums.counts[TALLY_EVENT_BYTES]);
	prometheus_counter(p, "disk_io_bytes", "Disk traffic of the node.");
	prometheus_int(p, READ, s->processes.read_bytes);
	prometheus_int(p, WRITTEN, s->processes.written_bytes);
	prometheus_counter(
	    p, "disk_io_operations", "System calls that read or wrote.");
	prometheus_int(p, READ, s->processes.read_calls);
	prometheus_int(p, WRITTEN, s->processes.write_calls);
}

static void
print_peaks(struct prometheus *p, const uint64_t *peaks)
{
	prometheus_gauge(p, "queue_queueing_duration_max_seconds",
	    "Longest recent wait for a thread, and for the writer.");
	prometheus_real(p, "name=\"Workers\"," RANGE,
	    (double)peaks[TALLY_PEAK_THREAD_WAIT_US] / 1e6);
	prometheus_real(p, "name=\"Writer\"," RANGE,
	    (double)peaks[TALLY_PEAK_WRITER_WAIT_US] / 1e6);
	prometheus_gauge(
	    p, "writer_flush_size_max", "Largest recent commit, in bytes.");
	prometheus_int(p, RANGE, peaks[TALLY_PEAK_COMMIT_BYTES]);
	prometheus_gauge(
	    p, "writer_flush_duration_max_seconds", "Slowest recent commit.");
	prometheus_real(p, RANGE, (double)peaks[TALLY_PEAK_COMMIT_US] / 1e6);
}

static void
print_processes(struct prometheus *p, const struct procfs_processes *all)
{
	char pid[LABELS_SIZE];

	snprintf(pid, sizeof(pid), "pid=\"%ld\"", (long)all->oldest);
	/* The unit came into this name together with the ending _total. */
	prometheus_counter(p,
	    p->total[0] == '\0' ? "proc_up_time" : "proc_up_time_seconds",
	    "Age of the node's oldest process.");
	prometheus_real(p, pid, all->age_s);
	prometheus_gauge(p, "proc_mem_bytes", "Memory of the node.");
	prometheus_int(p, "kind=\"working-set\"", all->resident_bytes);
	prometheus_gauge(p, "proc_thread_count", "Threads of the node.");
	prometheus_int(p, "", all->threads);
}

static void
print_system(struct prometheus *p, const struct snapshot *s)
{
	prometheus_gauge(
	    p, "proc_cpu", "CPU use of the node, in percent of one processor.");
	prometheus_real(p, "", s->sampled.cpu);
	prometheus_gauge(p, "sys_cpu", "CPU use of the machine, in percent.");
	if (s->machine.cpu_ticks > 0)
		prometheus_real(p, "", s->sampled.machine_cpu);
	prometheus_gauge(p, "sys_mem_bytes", "Memory of the machine.");
	prometheus_int(p, "kind=\"free\"", s->machine.free_memory_bytes);
	prometheus_int(p, "kind=\"total\"", s->machine.memory_bytes);
	prometheus_gauge(
	    p, "sys_disk_bytes", "The file system of the data folder.");
	prometheus_int(p, "disk=\"data\",kind=\"used\"",
	    s->usage.disk_bytes - s->usage.disk_free_bytes);
	prometheus_int(p, "disk=\"data\",kind=\"total\"", s->usage.disk_bytes);
}

/* A node's tables hold only what is replicated, so the checkpoints agree. */
static void
print_open_store(struct prometheus *p, const struct snapshot *s)
{
	prometheus_gauge(p, "checkpoints", "Position in $all.");
	prometheus_int(p, "name=\"writer\",read=\"non-flushed\"", s->end);
	prometheus_int(p, "name=\"replication\",read=\"non-flushed\"", s->end);
	prometheus_counter(p, "cache_hits_misses", "Lookups in the cache.");
	prometheus_int(
	    p, "cache=\"pages\",kind=\"hits\"", s->usage.library.cache_hits);
	prometheus_int(p, "cache=\"pages\",kind=\"misses\"",
	    s->usage.library.cache_misses);
}

static const struct inventory_family of_groups[] = {
    {"persistent_sub_connections", prometheus_gauge, INVENTORY_CONSUMERS,
	"Connected consumers."},
    {"persistent_sub_in_flight_messages", prometheus_gauge, INVENTORY_IN_FLIGHT,
	"Messages awaiting acknowledgement."},
    {"persistent_sub_parked_messages", prometheus_gauge, INVENTORY_PARKED,
	"Messages that are parked now."},
    {"persistent_sub_oldest_parked_message_seconds", prometheus_gauge,
	INVENTORY_PARKED_AGE, "Time since the oldest of them was parked."},
    {"persistent_sub_park_message_requests", prometheus_gauge,
	INVENTORY_EVER_PARKED, "Messages parked so far."},
    {"persistent_sub_parked_message_replays", prometheus_gauge,
	INVENTORY_UNPARKINGS,
	"Batches of parked messages replayed or discarded so far."},
    {"persistent_sub_items_processed", prometheus_counter, INVENTORY_DELIVERED,
	"Messages delivered."},
    {"persistent_sub_last_known_event_number", prometheus_gauge,
	INVENTORY_KNOWN_NUMBER, "The stream's last event."},
    {"persistent_sub_checkpointed_event_number", prometheus_gauge,
	INVENTORY_DONE_NUMBER, "The event up to which all are handled."},
    {"persistent_sub_last_known_event_commit_position", prometheus_gauge,
	INVENTORY_KNOWN_POSITION, "The last position in $all."},
    {"persistent_sub_checkpointed_event_commit_position", prometheus_gauge,
	INVENTORY_DONE_POSITION, "The position up to which $all is handled."},
    {.name = NULL},
};

static const struct inventory_family of_projections[] = {
    {"projection_running", prometheus_gauge, INVENTORY_RUNNING,
	"Whether the projection is running."},
    {"projection_progress", prometheus_gauge, INVENTORY_PROGRESS,
	"How much of its source it has handled, from 0 to 1."},
    {"projection_events_processed_after_restart", prometheus_counter,
	INVENTORY_HANDLED, "Events handled since it was started."},
    {"projection_state_size", prometheus_gauge, INVENTORY_STATE_SIZE,
	"Characters of the largest state in its last write of states."},
    {.name = NULL},
};

static void
print_named(struct prometheus *p, const struct inventory *inventory)
{
	const struct inventory_output groups = {
	    p, &inventory->groups, "event_stream_id", "group_name"};
	const struct inventory_output projections = {
	    p, &inventory->projections, NULL, "projection"};

	inventory_print_families(&groups, of_groups);
	inventory_print_families(&projections, of_projections);
	prometheus_gauge(p, "projection_status", "1 for the current status.");
	inventory_print(&projections, "status=\"Running\"", INVENTORY_RUNNING);
	inventory_print(&projections, "status=\"Faulted\"", INVENTORY_FAULTED);
	inventory_print(&projections, "status=\"Stopped\"", INVENTORY_STOPPED);
}

static void
print_all(struct buf *b, const struct scrape *s, const char *prefix,
    const char *total)
{
	struct prometheus p = {.buf = b,
	    .prefix = prefix,
	    .total = total,
	    .limits_us = tally_limits_us,
	    .nlimits = TALLY_LIMITS};

	prometheus_gauge(
	    &p, "statuses", "The current statuses; the value is the time.");
	print_status(&p, "Node", s->node);
	print_status(&p, "Index", s->index);
	print_status(&p, "Scavenge", s->scavenge);
	print_calls(&p, s->now);
	print_traffic(&p, s->now);
	print_peaks(&p, s->now->living.peaks);
	print_processes(&p, &s->now->processes);
	print_system(&p, s->now);
	if (s->now->is_open)
		print_open_store(&p, s->now);
	if (s->inventory != NULL)
		print_named(&p, s->inventory);
}

void
kurrentdb_names_print(struct request *r, const struct snapshot *now,
    const struct inventory *inventory)
{
	enum conf_dashboard_metrics which = r->server->conf->dashboard_metrics;
	struct scrape s = {.now = now, .inventory = inventory};

	if (which == CONF_DASHBOARD_OFF)
		return;
	find_statuses(&s, r);
	if (which != CONF_DASHBOARD_EVENTSTORE)
		print_all(&r->reply.body, &s, "kurrentdb_", "_total");
	if (which != CONF_DASHBOARD_KURRENTDB)
		print_all(&r->reply.body, &s, "eventstore_", "");
}
