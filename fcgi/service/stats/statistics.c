#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/stats/snapshot.h"
#include "fcgi/service/stats/statistics.h"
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
	assert(s->n < STATISTICS_MAX);
	s->all[s->n] = (struct statistic){key, title, is_text, ""};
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
add_processes(struct statistics *s, const struct snapshot *now)
{
	char started[CLOCK_TEXT_SIZE];

	clock_print(started, now->started);
	add_text(s, "proc-startTime", "Start time of the responding worker",
	    started);
	add_number(s, "proc-id", "Process id of the responding worker",
	    (uint64_t)now->pid);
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

static void
add_queues(struct statistics *s, const struct snapshot *now)
{
	const uint64_t *n = now->sums.counts;

	add_text(s, "es-queue-writer-queueName", "Name", "writer");
	add_text(s, "es-queue-writer-groupName", "Group", "");
	add_real(s, "es-queue-writer-avgProcessingTime",
	    "Mean append time (ms)",
	    ratio(n[TALLY_COMMIT_US], 1000 * n[TALLY_APPENDS]));
	add_number(s, "es-queue-writer-length", "Queued appends",
	    (uint64_t)now->living.gauges[TALLY_QUEUED]);
	add_number(s, "es-queue-writer-totalItemsProcessed",
	    "Completed appends", n[TALLY_APPENDS]);
	add_number(s, "es-queue-writer-avgItemsPerSecond", "Appends a second",
	    (uint64_t)now->sampled.appends_per_s);
	add_real(s, "es-queue-writer-idleTimePercent", "Idle time (%)",
	    100 - now->sampled.writer_busy);
	add_number(s, "es-queue-writer-lengthCurrentTryPeak",
	    "Most appends in a recent commit",
	    now->living.peaks[TALLY_PEAK_COMMIT_APPENDS]);
	add_number(s, "es-queue-writer-lengthLifetimePeak",
	    "Most appends in any commit", now->living.most_appends);
	add_text(s, "es-queue-longPolls-queueName", "Name", "longPolls");
	add_text(s, "es-queue-longPolls-groupName", "Group", "");
	add_number(s, "es-queue-longPolls-length", "Waiting requests",
	    (uint64_t)now->living.gauges[TALLY_WAITING]);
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
add_store(struct statistics *s, const struct snapshot *now)
{
	const uint64_t *n = now->sums.counts;

	if (now->is_open) {
		add_number(
		    s, "es-checksum", "Position of the next event", now->end);
		add_number(s, "es-checksumNonFlushed",
		    "Position of the next event", now->end);
	}
	add_queues(s, now);
	add_flushes(s, &now->living);
	add_real(s, "es-writer-meanFlushSize", "Mean commit size (bytes)",
	    ratio(n[TALLY_EVENT_BYTES], n[TALLY_COMMITS]));
	add_real(s, "es-writer-meanFlushDelayMs", "Mean commit time (ms)",
	    ratio(n[TALLY_COMMIT_US], 1000 * n[TALLY_COMMITS]));
	add_number(s, "es-writer-queuedFlushMessages", "Queued appends",
	    (uint64_t)now->living.gauges[TALLY_QUEUED]);
	if (!now->is_open)
		return;
	add_number(s, "es-readIndex-cachedRecord", "Pages found in the cache",
	    now->usage.library.cache_hits);
	add_number(s, "es-readIndex-notCachedRecord", "Pages read from disk",
	    now->usage.library.cache_misses);
}

void
statistics_read(struct statistics *s, struct server *server)
{
	struct snapshot now;

	snapshot_take(&now, server);
	s->n = 0;
	add_processes(s, &now);
	add_machine(s, &now);
	add_store(s, &now);
}
