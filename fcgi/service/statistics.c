#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "fcgi/http/json_out.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/snapshot.h"
#include "fcgi/service/statistics.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"

bool
statistics_may_look(struct request *r)
{
	return r->server->conf->stats_public || identity_is_operator(r->who) ||
	       reply_refuse_why(&r->reply, 401, "Unauthorized",
		   "Only members of $admins and $ops can read this.");
}

#define VALUE_SIZE 48

/* While they are printed. */
struct statistics {
	struct json_out out;
	const struct statistics_form *form;
	const char *before; /* the last key, behind the form's path */
};

/* What stands behind the form's path in a key; NULL: it is not there. */
static const char *
find_rest(const char *key, const struct statistics_form *form)
{
	size_t i, n;

	for (i = 0; i < form->depth; i++, key += n + 1) {
		n = strcspn(key, "-");
		if (key[n] == '\0' || !slice_eq(slice(key, n), form->path[i]))
			return NULL;
	}
	return key;
}

/*
 * Close the groups that only the key before was in, and open those that only
 * this one is in.  Returns the last part of it, its name there.
 */
static const char *
change_groups(struct json_out *o, const char *before, const char *key)
{
	const char *p;
	size_t i, common = 0;

	for (i = 0; key[i] != '\0' && key[i] == before[i]; i++)
		if (key[i] == '-')
			common = i + 1;
	for (p = before + common; (p = strchr(p, '-')) != NULL; p++)
		json_out_close(o, '}');
	for (key += common; (p = strchr(key, '-')) != NULL; key = p + 1) {
		json_out_named(o, slice(key, (size_t)(p - key)));
		json_out_open(o, '{');
	}
	return key;
}

/* json: a number, or a string. */
static void
add_value(
    struct statistics *s, const char *key, const char *title, const char *json)
{
	const char *rest = find_rest(key, s->form);
	struct json_out *o = &s->out;

	if (rest == NULL)
		return;
	if (o->depth == 0)
		json_out_open(o, '{');
	json_out_name(
	    o, s->form->is_flat ? rest : change_groups(o, s->before, rest));
	s->before = rest;
	if (!s->form->has_metadata) {
		buf_add_str(o->buf, json);
		return;
	}
	json_out_open(o, '{');
	json_out_name(o, "value");
	buf_add_str(o->buf, json);
	json_out_string_member(o, "category", slice(key, strcspn(key, "-")));
	json_out_string_member(o, "title", slice_str(title));
	json_out_bool_member(o, "drawChart", json[0] != '"');
	json_out_close(o, '}');
}

static void
add_number(
    struct statistics *s, const char *key, const char *title, uint64_t value)
{
	char json[VALUE_SIZE];

	snprintf(json, sizeof(json), "%" PRIu64, value);
	add_value(s, key, title, json);
}

static void
add_real(struct statistics *s, const char *key, const char *title, double value)
{
	char json[VALUE_SIZE];

	snprintf(json, sizeof(json), "%.6g", value);
	add_value(s, key, title, json);
}

/* Of letters that need no escapes. */
static void
add_text(
    struct statistics *s, const char *key, const char *title, const char *value)
{
	char json[VALUE_SIZE + 2];

	snprintf(json, sizeof(json), "\"%s\"", value);
	add_value(s, key, title, json);
}

static double
ratio(uint64_t part, uint64_t whole)
{
	return whole == 0 ? 0 : (double)part / (double)whole;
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
	    now->resident_bytes);
	add_number(
	    s, "proc-threadsCount", "Threads of all processes", now->threads);
	add_number(s, "proc-openFiles", "Open files of all processes",
	    now->open_files);
}

static void
add_machine(struct statistics *s, const struct snapshot *now)
{
	const struct usage *u = &now->usage;
	uint64_t used = u->disk_bytes - u->disk_free_bytes;
	char usage[VALUE_SIZE];

	add_number(
	    s, "sys-freeMem", "Free memory (bytes)", now->free_memory_bytes);
	add_real(s, "sys-loadavg-1m", "Load, 1 minute", now->load[0]);
	add_real(s, "sys-loadavg-5m", "Load, 5 minutes", now->load[1]);
	add_real(s, "sys-loadavg-15m", "Load, 15 minutes", now->load[2]);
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
	add_text(s, "es-queue-longPolls-queueName", "Name", "longPolls");
	add_text(s, "es-queue-longPolls-groupName", "Group", "");
	add_number(s, "es-queue-longPolls-length", "Waiting requests",
	    (uint64_t)now->living.gauges[TALLY_WAITING]);
}

static void
add_store(struct statistics *s, const struct snapshot *now)
{
	const uint64_t *n = now->sums.counts;

	if (now->is_open)
		add_number(
		    s, "es-checksum", "Position of the next event", now->end);
	add_queues(s, now);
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

bool
statistics_print(
    struct buf *b, struct server *server, const struct statistics_form *form)
{
	struct statistics s = {.out.buf = b, .form = form, .before = ""};
	struct snapshot now;

	snapshot_take(&now, server);
	add_processes(&s, &now);
	add_machine(&s, &now);
	add_store(&s, &now);
	if (s.out.depth == 0)
		return false;
	while (s.out.depth > 0)
		json_out_close(&s.out, '}');
	return true;
}
