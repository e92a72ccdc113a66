#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/snapshot.h"
#include "fcgi/service/stats/statistics.h"
#include "lib/array_size.h"
#include "lib/cgroup.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"

enum problem_sight
statistics_problem_sight(const struct request *r)
{
	if (identity_is_admin(r->who))
		return PROBLEM_SEES_ALL;
	return identity_is_operator(r->who) ? PROBLEM_SEES_NAMES
					    : PROBLEM_SEES_KINDS;
}

bool
statistics_may_read(struct request *r)
{
	return r->server->conf->stats == CONF_STATS_ALL ||
	       identity_is_operator(r->who) ||
	       fail_because(r, ERR_DENIED,
		   "Only members of $admins and $ops can read this.");
}

/* Returns the buffer for the value. */
static char *
add_statistic(
    struct statistics *s, const char *key, const char *title, bool is_text)
{
	assert(s->n < STATISTICS_MAX && strlen(key) < STATISTIC_SIZE);
	s->all[s->n] = (struct statistic){.title = title, .is_text = is_text};
	memcpy(s->all[s->n].key, key, strlen(key) + 1);
	return s->all[s->n++].value;
}

static void
add_number(
    struct statistics *s, const char *key, const char *title, uint64_t value)
{
	snprintf(add_statistic(s, key, title, false), STATISTIC_SIZE,
	    "%" PRIu64, value);
}

static void
add_real(struct statistics *s, const char *key, const char *title, double value)
{
	snprintf(
	    add_statistic(s, key, title, false), STATISTIC_SIZE, "%.6g", value);
}

static void
add_text(
    struct statistics *s, const char *key, const char *title, const char *value)
{
	snprintf(
	    add_statistic(s, key, title, true), STATISTIC_SIZE, "%s", value);
}

/* As DAYS:HH:MM:SS.FFFFFFF, which collectors parse; null for NULL. */
static void
add_duration(struct statistics *s, const char *key, const char *title,
    const uint64_t *us)
{
	char *value = add_statistic(s, key, title, us != NULL);
	const unsigned int seconds =
	    us != NULL ? (unsigned int)(*us / 1000000) : 0;

	s->all[s->n - 1].is_null = us == NULL;
	if (us == NULL)
		snprintf(value, STATISTIC_SIZE, "null");
	else
		snprintf(value, STATISTIC_SIZE, "%u:%02u:%02u:%02u.%06u0",
		    seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60,
		    seconds % 60, (unsigned int)(*us % 1000000));
}

static double
ratio(uint64_t part, uint64_t whole)
{
	return whole == 0 ? 0 : (double)part / (double)whole;
}

static void
add_disk_traffic(struct statistics *s, const struct procfs_processes *p)
{
	add_number(s, "proc-diskIo-readBytes", "Read from disk (bytes)",
	    p->read_bytes);
	add_number(s, "proc-diskIo-writtenBytes", "Written to disk (bytes)",
	    p->written_bytes);
	add_number(s, "proc-diskIo-readOps", "Read calls", p->read_calls);
	add_number(s, "proc-diskIo-writeOps", "Write calls", p->write_calls);
}

static void
add_tcp(struct statistics *s, const struct snapshot *now)
{
	const struct gateway_metrics *g = &now->gateway;
	const struct snapshot_sampled *lately = &now->sampled;
	const uint64_t ms = (uint64_t)(lately->seconds * 1000);

	add_number(s, "proc-tcp-connections", "Connections of TCP clients",
	    now->sampled.tcp_connections);
	add_real(s, "proc-tcp-receivingSpeed", "Received (bytes a second)",
	    1000 * ratio(lately->tcp_received, ms));
	add_real(s, "proc-tcp-sendingSpeed", "Sent (bytes a second)",
	    1000 * ratio(lately->tcp_sent, ms));
	add_number(s, "proc-tcp-pendingReceived", "Unanswered requests (bytes)",
	    g->unanswered);
	add_number(
	    s, "proc-tcp-pendingSend", "Unread responses (bytes)", g->unsent);
	add_number(s, "proc-tcp-inSend", "Unread responses (bytes)", g->unsent);
	add_number(
	    s, "proc-tcp-receivedBytesTotal", "Received (bytes)", g->received);
	add_number(s, "proc-tcp-sentBytesTotal", "Sent (bytes)", g->sent);
	add_number(s, "proc-tcp-receivedBytesSinceLastRun",
	    "Received in the last interval (bytes)", lately->tcp_received);
	add_number(s, "proc-tcp-sentBytesSinceLastRun",
	    "Sent in the last interval (bytes)", lately->tcp_sent);
	snprintf(add_statistic(s, "proc-tcp-measureTime",
		     "Length of that interval", true),
	    STATISTIC_SIZE, "%02u:%02u:%010.7f", (unsigned int)(ms / 3600000),
	    (unsigned int)(ms / 60000 % 60), (double)(ms % 60000) / 1000);
}

static void
add_dotnet(struct statistics *s)
{
	static const char *const keys[] = {"proc-contentionsRate",
	    "proc-thrownExceptionsRate", "proc-gc-allocationSpeed",
	    "proc-gc-fragmentation", "proc-gc-gen0ItemsCount",
	    "proc-gc-gen0Size", "proc-gc-gen1ItemsCount", "proc-gc-gen1Size",
	    "proc-gc-gen2ItemsCount", "proc-gc-gen2Size",
	    "proc-gc-largeHeapSize", "proc-gc-timeInGc",
	    "proc-gc-totalBytesInHeaps"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(keys); i++)
		add_number(s, keys[i], "Always 0: Rill does not use .NET", 0);
}

/* Vector labels each series with the id, so all workers must give the same. */
static void
add_process_id(
    struct statistics *s, const struct snapshot *now, const struct conf *c)
{
	if (c->kurrentdb_documents && now->processes.oldest != 0)
		add_number(s, "proc-id", "Id of the node's oldest process",
		    (uint64_t)now->processes.oldest);
	else
		add_number(s, "proc-id", "Process id of the responding worker",
		    (uint64_t)now->pid);
}

static void
add_processes(
    struct statistics *s, const struct snapshot *now, const struct conf *c)
{
	char started[CLOCK_TEXT_SIZE];

	clock_print(started, now->started);
	add_text(s, "proc-startTime", "Start time of the responding worker",
	    started);
	add_process_id(s, now, c);
	add_number(s, "proc-mem", "Memory of all processes (bytes)",
	    now->processes.resident_bytes);
	add_number(s, "proc-threadsCount", "Threads of all processes",
	    now->processes.threads);
	add_number(s, "proc-openFiles", "Open files of all processes",
	    now->processes.open_files);
	add_real(s, "proc-cpu", "CPU use of all processes (% of one processor)",
	    now->sampled.cpu);
	add_real(s, "proc-cpuScaled", "CPU use (% of all processors)",
	    now->sampled.cpu / cgroup_processors());
	add_dotnet(s);
	add_disk_traffic(s, &now->processes);
	add_tcp(s, now);
}

static void
add_machine(struct statistics *s, const struct snapshot *now)
{
	const struct usage *u = &now->usage;
	uint64_t used = u->disk_bytes - u->disk_free_bytes;
	char usage[STATISTIC_SIZE];

	add_number(s, "sys-freeMem", "Free memory (bytes)",
	    now->machine.free_memory_bytes);
	add_number(
	    s, "sys-totalMem", "Memory (bytes)", now->machine.memory_bytes);
	if (now->machine.cpu_ticks > 0)
		add_real(s, "sys-cpu", "CPU use (%)", now->sampled.machine_cpu);
	add_real(s, "sys-loadavg-1m", "Load, 1 minute", now->machine.load[0]);
	add_real(s, "sys-loadavg-5m", "Load, 5 minutes", now->machine.load[1]);
	add_real(
	    s, "sys-loadavg-15m", "Load, 15 minutes", now->machine.load[2]);
	add_number(s, "sys-drive-data-availableBytes",
	    "Free disk space (bytes)", u->disk_free_bytes);
	add_number(
	    s, "sys-drive-data-totalBytes", "Disk size (bytes)", u->disk_bytes);
	snprintf(
	    usage, sizeof(usage), "%.0f%%", 100 * ratio(used, u->disk_bytes));
	add_text(s, "sys-drive-data-usage", "Disk usage", usage);
	add_number(
	    s, "sys-drive-data-usedBytes", "Used disk space (bytes)", used);
}

struct queue {
	const char *name, *item;
	uint64_t length, recent_peak, peak, processed;
	double per_second, mean_ms, idle_percent;
	const uint64_t *idle_us, *busy_us; /* NULL: it is not that now */
};

static const char *
queue_key(char key[STATISTIC_SIZE], const struct queue *q, const char *member)
{
	snprintf(key, STATISTIC_SIZE, "es-queue-%s-%s", q->name, member);
	return key;
}

static void
add_queue(struct statistics *s, const struct queue *q)
{
	char k[STATISTIC_SIZE];

	add_text(s, queue_key(k, q, "queueName"), "Name", q->name);
	add_text(s, queue_key(k, q, "groupName"), "Group", "");
	add_real(s, queue_key(k, q, "avgProcessingTime"),
	    "Mean time for an item (ms)", q->mean_ms);
	add_number(s, queue_key(k, q, "length"), "Waiting items", q->length);
	add_number(s, queue_key(k, q, "totalItemsProcessed"), "Completed items",
	    q->processed);
	add_number(s, queue_key(k, q, "avgItemsPerSecond"), "Items a second",
	    (uint64_t)q->per_second);
	add_real(s, queue_key(k, q, "idleTimePercent"), "Idle time (%)",
	    q->idle_percent);
	add_number(s, queue_key(k, q, "lengthCurrentTryPeak"),
	    "Most items at once, recently", q->recent_peak);
	add_number(s, queue_key(k, q, "lengthLifetimePeak"),
	    "Most items at once", q->peak);
	add_duration(
	    s, queue_key(k, q, "currentIdleTime"), "Idle for", q->idle_us);
	add_duration(s, queue_key(k, q, "currentItemProcessingTime"),
	    "Busy for", q->busy_us);
	add_text(s, queue_key(k, q, "inProgressMessage"), "Current item",
	    q->busy_us != NULL ? q->item : "<none>");
	add_text(s, queue_key(k, q, "lastProcessedMessage"), "Last item",
	    q->processed > 0 ? q->item : "<none>");
}

/* A commit takes all that waits, so its appends are the queue's peak. */
static void
add_writer_queue(struct statistics *s, const struct snapshot *now)
{
	const struct tally_living *t = &now->living;
	const uint64_t *n = now->sums.counts;

	add_queue(s,
	    &(struct queue){.name = "writer",
		.item = "Append",
		.length = (uint64_t)t->gauges[TALLY_QUEUED],
		.recent_peak = t->peaks[TALLY_PEAK_COMMIT_APPENDS],
		.peak = t->most_appends,
		.processed = n[TALLY_APPENDS],
		.per_second = now->sampled.appends_per_s,
		.mean_ms = ratio(n[TALLY_COMMIT_US], 1000 * n[TALLY_APPENDS]),
		.idle_percent = 100 - now->sampled.writer_busy,
		.idle_us = t->is_committing ? NULL : &t->unchanged_us,
		.busy_us = t->is_committing ? &t->unchanged_us : NULL});
}

/* A request that waits holds no thread, so this queue is never busy. */
static void
add_long_polls(struct statistics *s, const struct snapshot *now)
{
	const struct tally_living *t = &now->living;
	const uint64_t length = (uint64_t)t->gauges[TALLY_WAITING];

	add_queue(s, &(struct queue){.name = "longPolls",
			 .item = "LongPoll",
			 .length = length,
			 .recent_peak = MAX(length, t->most_waiting_lately),
			 .peak = MAX(length, t->most_waiting),
			 .processed = t->waits_ended,
			 .per_second = now->sampled.waits_per_s,
			 .idle_percent = 100});
}

static void
add_flushes(struct statistics *s, const struct tally_living *t)
{
	add_number(s, "es-writer-lastFlushSize", "Last commit size (bytes)",
	    t->last_commit_bytes);
	add_real(s, "es-writer-lastFlushDelayMs", "Last commit time (ms)",
	    ratio(t->last_commit_us, 1000));
	add_number(s, "es-writer-maxFlushSize", "Largest recent commit (bytes)",
	    t->peaks[TALLY_PEAK_COMMIT_BYTES]);
	add_real(s, "es-writer-maxFlushDelayMs", "Slowest recent commit (ms)",
	    ratio(t->peaks[TALLY_PEAK_COMMIT_US], 1000));
}

static void
add_cache(struct statistics *s, const struct env_stat *library)
{
	static const char none[] =
	    "Always 0: Rill has no index of transactions";

	add_number(s, "es-readIndex-cachedRecord", "Pages found in the cache",
	    library->cache_hits);
	add_number(s, "es-readIndex-notCachedRecord", "Pages read from disk",
	    library->cache_misses);
	add_number(s, "es-readIndex-cachedStreamInfo",
	    "Pages of the table of streams found in the cache",
	    library->stream_hits);
	add_number(s, "es-readIndex-notCachedStreamInfo",
	    "Pages of the table of streams read from disk",
	    library->stream_misses);
	add_number(s, "es-readIndex-cachedTransInfo", none, 0);
	add_number(s, "es-readIndex-notCachedTransInfo", none, 0);
}

static void
add_store(struct statistics *s, const struct snapshot *now)
{
	const uint64_t *n = now->sums.counts;

	if (now->is_open) {
		add_number(
		    s, "es-checksum", "Position of the next event", now->end);
		add_number(s, "es-checksumNonFlushed",
		    "Position of the next event", now->end);
	}
	add_writer_queue(s, now);
	add_long_polls(s, now);
	add_flushes(s, &now->living);
	add_number(s, "es-writer-meanFlushSize", "Mean commit size (bytes)",
	    n[TALLY_EVENT_BYTES] / MAX(n[TALLY_COMMITS], 1));
	add_real(s, "es-writer-meanFlushDelayMs", "Mean commit time (ms)",
	    ratio(n[TALLY_COMMIT_US], 1000 * n[TALLY_COMMITS]));
	add_number(s, "es-writer-queuedFlushMessages", "Queued appends",
	    (uint64_t)now->living.gauges[TALLY_QUEUED]);
	if (now->is_open)
		add_cache(s, &now->usage.library);
}

void
statistics_read(struct statistics *s, struct server *server)
{
	struct snapshot now;

	snapshot_take(&now, server);
	s->n = 0;
	add_processes(s, &now, server->conf);
	add_machine(s, &now);
	add_store(s, &now);
}
