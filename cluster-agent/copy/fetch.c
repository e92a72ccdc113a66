#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/copy/fetch.h"
#include "cluster-agent/copy/receiver.h"
#include "cluster-agent/copy/segment_pool.h"
#include "cluster-agent/copy/sender.h"
#include "lib/alloc.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "store/process/ipc/channel.h"
#include "store/process/job_progress.h"

#define LIST    PB__COPY_REQUEST__PART__LIST
#define SEGMENT PB__COPY_REQUEST__PART__SEGMENT
#define TABLES  PB__COPY_REQUEST__PART__TABLES

/* Before the tables.  Each gets what was written during the one before. */
#define MAX_ROUNDS 3

#define REPLICA_SILENT_MS 5000

struct replica {
	struct channel channel;
	struct copy_source source; /* lists nothing once it has failed */
	bool was_dialed, is_connected;
};

struct fetcher {
	const struct copy_fetch *options;
	struct segment_pool *pool;
	struct copy_source master;
	struct replica *replicas;

	struct job_progress *progress;
	uint64_t listed_bytes, staged_bytes;
	struct segment_count fetched;
	uint64_t from_replicas; /* files */
};

static bool
report_and_proceed(void *arg)
{
	const struct fetcher *f = arg;
	const uint64_t total = f->listed_bytes + f->master.expected_table_bytes;

	job_progress_update(f->progress,
	    MIN(f->staged_bytes + f->master.table_bytes, total), total);
	return f->options->proceed(f->options->arg);
}

static bool
has_tables(const struct fetcher *f)
{
	return f->master.table_bytes > 0;
}

static const char *
explain_failure(const struct copy_source *s, int error)
{
	return error == ENOMSG || error == EPROTO ? s->why : strerror(error);
}

/* ENOMSG: the member no longer has it.  EBADMSG: it is damaged. */
static int
fetch_segment(
    struct fetcher *f, struct copy_source *from, const struct segment *s)
{
	int error = copy_receiver_ask(from, SEGMENT, s);

	if (error != 0)
		return error;
	f->fetched.files++;
	f->fetched.bytes += s->bytes;
	f->from_replicas += from != &f->master;
	error = segment_pool_add(f->pool, s);
	return error == 0 ? segment_pool_pin(f->pool, s) : error;
}

/* Returns 0, ECANCELED or ENOENT: no replica can fail the copy. */
static int
tolerate_failure(struct replica *r, int error)
{
	if (error == 0 || error == ECANCELED)
		return error;
	if (error != ENOMSG && error != EBADMSG) {
		log_warn("copy", "going on without one of the replicas: %s",
		    explain_failure(&r->source, error));
		r->source.segments.n = 0;
	}
	return ENOENT;
}

/* The first call gets its list. */
static struct replica *
reach_replica(struct fetcher *f, size_t i)
{
	struct replica *r = &f->replicas[i];

	if (r->was_dialed)
		return r;
	r->was_dialed = true;
	r->source = (struct copy_source){.channel = &r->channel,
	    .folder = f->master.folder,
	    .timeout_ms = REPLICA_SILENT_MS,
	    .proceed = report_and_proceed,
	    .arg = f};
	r->is_connected = f->options->dial(f->options->arg, i, &r->channel);
	if (r->is_connected &&
	    tolerate_failure(r, copy_receiver_ask(&r->source, LIST, NULL)) != 0)
		r->source.segments.n = 0;
	return r;
}

/* Gets a segment's records, and pins them.  ENOENT: the replica lacks them. */
typedef int replica_fetch_f(
    struct fetcher *, struct replica *, const struct segment *);

/* A replica_fetch_f. */
static int
fetch_equivalent(struct fetcher *f, struct replica *r, const struct segment *s)
{
	size_t i;

	for (i = 0; i < r->source.segments.n; i++)
		if (segment_is_equivalent(&r->source.segments.items[i], s))
			return tolerate_failure(
			    r, fetch_segment(f, &r->source, s));
	return ENOENT;
}

/* A replica_fetch_f, for one whose segments are cut differently. */
static int
fetch_overlapping(struct fetcher *f, struct replica *r, const struct segment *s)
{
	const struct segment *other;
	int error = 0;
	size_t i;

	for (i = 0; error == 0 && i < r->source.segments.n; i++) {
		other = &r->source.segments.items[i];
		if (other->first < s->end && s->first < other->end &&
		    !segment_is_equivalent(other, s) &&
		    (error = segment_pool_pin(f->pool, other)) == ENOENT)
			error = tolerate_failure(
			    r, fetch_segment(f, &r->source, other));
	}
	return error == 0 ? segment_pool_pin(f->pool, s) : error;
}

/* They take turns.  A master that holds its files is not kept waiting. */
static int
ask_replicas(struct fetcher *f, const struct segment *s, replica_fetch_f *fetch)
{
	const size_t n = has_tables(f) ? 0 : f->options->nreplicas;
	const uint64_t first = f->from_replicas;
	int error = ENOENT;
	size_t i;

	for (i = 0; error == ENOENT && i < n; i++)
		error = fetch(f, reach_replica(f, (first + i) % n), s);
	return error;
}

/* To refuse it would keep all other events from getting another replica. */
static int
keep_damaged(struct fetcher *f, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, s);
	log_error("copy",
	    "no member has sent a sound copy of %s; keeping the damaged one",
	    name);
	segment_pool_accept_damage(f->pool, s);
	return segment_pool_pin(f->pool, s);
}

static int
stage_segment(struct fetcher *f, const struct segment *s)
{
	int error;

	if ((error = segment_pool_pin(f->pool, s)) != ENOENT ||
	    (error = ask_replicas(f, s, fetch_equivalent)) != ENOENT)
		return error;
	error = fetch_segment(f, &f->master, s);
	if (error == ENOMSG) /* it was replaced meanwhile, or it is lost */
		return 0;
	if (error != EBADMSG)
		return error;
	error = ask_replicas(f, s, fetch_overlapping);
	return error == ENOENT ? keep_damaged(f, s) : error;
}

/* Get a list and its segments.  What they supersede goes as they come. */
static int
run_round(struct fetcher *f, Pb__CopyRequest__Part part)
{
	const struct segment_array *list = &f->master.segments;
	int error = copy_receiver_ask(&f->master, part, NULL);
	uint64_t bytes = 0;
	size_t i;

	f->listed_bytes = 0;
	for (i = 0; i < list->n; i++)
		f->listed_bytes += list->items[i].bytes;
	segment_pool_unpin_all(f->pool);
	for (i = 0; error == 0 && i < list->n; i++) {
		error = report_and_proceed(f)
			    ? segment_pool_prune(f->pool, list->items[i].first)
			    : ECANCELED;
		if (error == 0)
			error = stage_segment(f, &list->items[i]);
		bytes += list->items[i].bytes;
		f->staged_bytes = MAX(f->staged_bytes, bytes);
	}
	return error == 0 ? segment_pool_prune(f->pool, UINT64_MAX) : error;
}

static int
run_rounds(struct fetcher *f)
{
	unsigned int rounds = 0;
	uint64_t before;
	int error;

	do {
		before = f->listed_bytes;
		if ((error = run_round(f, LIST)) != 0 || has_tables(f))
			return error;
	} while (f->listed_bytes != before && ++rounds < MAX_ROUNDS);
	return run_round(f, TABLES);
}

static enum copy_coverage
find_coverage(const struct fetcher *f)
{
	const struct segment_array *list = &f->master.segments;
	const uint64_t sound_end = segment_pool_sound_end(f->pool);
	size_t i;

	if (sound_end >= f->options->own_end)
		return COPY_COVERS;
	for (i = 0; i < list->n; i++)
		if (list->items[i].end > sound_end)
			return COPY_LACKS;
	return COPY_MAY_LACK;
}

static void
log_copy(const struct fetcher *f, int error)
{
	const struct segment_count reused = segment_pool_count_reused(f->pool);

	if (error != 0)
		log_warn("copy", "copying the store: %s",
		    explain_failure(&f->master, error));
	else
		log_info("copy",
		    "copied the store: fetched %" PRIu64 " segments (%" PRIu64
		    " bytes) and %" PRIu64 " bytes of tables and log, "
		    "reused %" PRIu64 " segments (%" PRIu64 " bytes); "
		    "replicas sent %" PRIu64 " segments",
		    f->fetched.files, f->fetched.bytes, f->master.table_bytes,
		    reused.files, reused.bytes, f->from_replicas);
}

int
copy_fetch_run(const struct copy_fetch *o, enum copy_coverage *coverage)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, o->dir);
	struct fetcher f = {.options = o,
	    .master = {.channel = o->master,
		.folder = folder,
		.sends_tables = true,
		.timeout_ms = COPY_SILENT_MS,
		.proceed = report_and_proceed,
		.arg = &f},
	    .replicas = xcalloc(o->nreplicas + 1, sizeof(*f.replicas)),
	    .progress = job_progress_begin(o->dir, JOB_COPY)};
	int error;
	size_t i;

	/* The reclaimer leaves it at that while the job is listed. */
	if (ballast_bytes(o->dir) > BALLAST_START_BYTES)
		ballast_resize(o->dir, BALLAST_START_BYTES);
	f.pool = segment_pool_new(o->dir, report_and_proceed, &f);
	error = run_rounds(&f);
	*coverage = find_coverage(&f);
	log_copy(&f, error);
	for (i = 0; i < o->nreplicas; i++) {
		if (f.replicas[i].is_connected)
			channel_close(&f.replicas[i].channel);
		segment_array_fini(&f.replicas[i].source.segments);
	}
	job_progress_end(&f.progress);
	segment_pool_free(&f.pool);
	segment_array_fini(&f.master.segments);
	free(f.replicas);
	free(folder);
	return error;
}
