#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "store/bdb/caches/snapshot_cache.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/env_io.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"
#include "store/bdb/log_fence.h"
#include "store/bdb/page_check.h"
#include "store/bdb/purge/page_clearing.h"
#include "store/bdb/purge/table_rewrite.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/recovery/rollback.h"
#include "store/bdb/regions.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/undo_log.h"

#define OWN_REGION_BYTES (ENV_SHARED_BYTES + UNDO_LOG_BYTES)

#define OPEN_FLAGS \
	(DB_INIT_TXN | DB_INIT_LOG | DB_INIT_MPOOL | DB_INIT_LOCK | DB_THREAD)

/* When the disk is full, the library has one for each page in the cache. */
#define MESSAGES_PER_S 20

/*
 * The most locks that are needed at once: a batch of 20,000 events whose ids
 * are on as many pages, and as many locks for readers.
 */
#define MAX_LOCKS 120000

/* Also the limit of lockers, of which each open cursor of a read takes one. */
#define MAX_TRANSACTIONS 20000

/*
 * The automatic cache is this part of the memory, within bounds.  Above the
 * upper one, the kernel's own cache does as well.  A cache in files takes disk
 * space from the start, and the kernel keeps writing it back.
 */
#define MEMORY_PER_CACHE     4
#define MIN_CACHE_BYTES      ((uint64_t)4 << 20)
#define MAX_CACHE_BYTES      ((uint64_t)1 << 30)
#define CACHE_BYTES_IN_FILES ((uint64_t)64 << 20)

/* In a small container, it is at most this part of what the rest leaves. */
#define SPARE_PER_CACHE 3
#define OTHER_BYTES     ((uint64_t)128 << 20)

/*
 * The library would set up a latch for each page and each hash bucket at once,
 * 50 MB for a cache of 1 GiB.  With these it adds latches as the cache fills.
 * Its own maximum does not count those of pages, so that must be set too.
 */
#define INITIAL_MUTEXES  8192
#define BUCKET_MUTEXES   2048
#define OTHER_MUTEXES    (3 * MAX_TRANSACTIONS + INITIAL_MUTEXES)
#define PAGES_PER_BUCKET 4

#define UNPIN_MS 1000 /* for the agent's threads, before it reopens */

#define JOIN_PAUSE_MS 10 /* for another process to finish growing a region */

/* In place of the library's error: see env_io_has_left_hole(). */
#define HOLE_IN_CACHE ESTALE

static _Thread_local bool is_reopening;

/* The lock prefers readers, as nested pins and a write in a cluster need. */
void
env_pin(struct env *env)
{
	if (env->may_reopen && !is_reopening)
		pthread_rwlock_rdlock(&env->pins);
}

void
env_unpin(struct env *env)
{
	if (env->may_reopen && !is_reopening)
		pthread_rwlock_unlock(&env->pins);
}

enum err
env_err(int db_error)
{
	switch (db_error) {
	case 0:
		return ERR_OK;
	case DB_NOTFOUND:
	case DB_KEYEMPTY:
		return ERR_NO_EVENT;
	case DB_KEYEXIST:
		return ERR_TAKEN;
	case DB_LOCK_DEADLOCK:
	case DB_LOCK_NOTGRANTED:
		return ERR_DEADLOCK;
	case DB_RUNRECOVERY:
		return ERR_RECOVERY;
	case DB_VERSION_MISMATCH:
	case DB_OLD_VERSION:
		return ERR_CORRUPT;
	case ENOSPC:
	case EDQUOT:
	case EFBIG: /* ulimit -f */
		return ERR_DISK_FULL;
	case ENOMEM:
		return ERR_NO_MEMORY;
	default:
		return ERR_IO;
	}
}

/* Every call reports a panic again, also one that is only how Rill says that
 * all are to leave (env_panic()).  What is wrong has been said before. */
#define PANICKED "BDB0060"

/* The library has found what it cannot go on with. */
#define PANICS "BDB0061"

static bool
is_message(const char *text, const char *number)
{
	return strncmp(text, number, strlen(number)) == 0;
}

static void
on_message(const DB_ENV *handle, const char *prefix, const char *text)
{
	struct env *env = handle->app_private;

	(void)prefix;
	if (is_message(text, PANICKED))
		return;
	if (is_message(text, PANICS))
		atomic_store(&env->has_failed, true);
	if (!env_panicked(env) &&
	    log_burst_admit(&env->messages, clock_mono_ms()))
		log_warn("library", "%s", text);
}

/* Called by the thread that met the event.  It must not call the library. */
static void
on_event(DB_ENV *handle, uint32_t event, void *info)
{
	struct env *env = handle->app_private;

	(void)info;
	if (event == DB_EVENT_PANIC && !atomic_exchange(&env->panicked, true) &&
	    atomic_load(&env->has_failed) && !env->is_recovering)
		log_warn("store", "the agent will now recover the store");
}

size_t
env_automatic_cache_bytes(uint64_t memory_bytes, bool in_files)
{
	const uint64_t spare = memory_bytes - MIN(memory_bytes, OTHER_BYTES);
	const uint64_t part =
	    MAX(MIN(memory_bytes / MEMORY_PER_CACHE, spare / SPARE_PER_CACHE),
		MIN_CACHE_BYTES);

	return (size_t)MIN(
	    part, in_files ? CACHE_BYTES_IN_FILES : MAX_CACHE_BYTES);
}

/*
 * Each page on a bucket's chain costs a miss in the processor's cache.  But
 * buckets take their memory at once, so only existing pages get one each.
 */
static size_t
count_buckets(size_t cache_pages, const char *dir)
{
	const uint64_t pages = env_tables_file_bytes(dir) / ENV_PAGE_BYTES;

	return (size_t)MAX(
	    cache_pages / PAGES_PER_BUCKET, MIN(cache_pages, pages));
}

/* regions.c knows how many bytes they take. */
static int
set_limits(DB_ENV *h, size_t cache_bytes, const char *dir)
{
	const size_t pages = cache_bytes / ENV_PAGE_BYTES;
	const size_t buckets = count_buckets(pages, dir);
	/* The library makes a small cache larger by a quarter. */
	const size_t mutexes = pages + pages / 4 + OTHER_MUTEXES;
	int r;

	if ((r = h->set_cachesize(h, (uint32_t)(cache_bytes >> 30),
		 (uint32_t)(cache_bytes & ((1u << 30) - 1)), 1)) != 0 ||
	    (r = h->set_mp_tablesize(h, (uint32_t)buckets)) != 0 ||
	    (r = h->set_mp_mtxcount(h, BUCKET_MUTEXES)) != 0 ||
	    (r = h->mutex_set_init(h, INITIAL_MUTEXES)) != 0 ||
	    (r = h->mutex_set_max(h, (uint32_t)mutexes)) != 0 ||
	    (r = h->set_lg_bsize(h, ENV_LOG_BUFFER_BYTES)) != 0 ||
	    (r = h->set_lg_max(h, ENV_LOG_FILE_BYTES)) != 0 ||
	    (r = h->set_lk_max_locks(h, MAX_LOCKS)) != 0 ||
	    (r = h->set_lk_max_objects(h, MAX_LOCKS)) != 0 ||
	    (r = h->set_lk_max_lockers(h, MAX_TRANSACTIONS)) != 0 ||
	    (r = h->set_tx_max(h, MAX_TRANSACTIONS)) != 0)
		return r;
	return h->set_lk_detect(h, DB_LOCK_MINWRITE);
}

static int
configure_handle(
    struct env *env, const struct env_options *o, size_t cache_bytes)
{
	DB_ENV *h = env->handle;
	int r;

	h->app_private = env;
	if ((r = env_io_begin(env)) != 0)
		return r;
	h->set_errcall(h, on_message);
	if ((r = h->set_event_notify(h, on_event)) != 0)
		return r;
	env->syncs = o->sync;
	if (!o->sync && (r = h->set_flags(h, DB_TXN_WRITE_NOSYNC, 1)) != 0)
		return r;
	return set_limits(h, cache_bytes, o->dir);
}

static int
pause_briefly(unsigned long seconds, unsigned long us)
{
	(void)us;
	clock_sleep_ms(seconds > 0 ? JOIN_PAUSE_MS : 1);
	return 0;
}

/*
 * If the first region grows while a process joins, the library takes it for one
 * that is still being made.  It would sleep for 3, 6 and 9 seconds between its
 * tries, and then returns EAGAIN (5.3.28: __env_attach).
 */
static int
join_environment(struct env *env, const char *dir)
{
	int r;

	if ((r = db_env_set_func_yield(pause_briefly)) != 0)
		return r;
	r = env->handle->open(env->handle, dir, OPEN_FLAGS, 0600);
	db_env_set_func_yield(NULL);
	return r == EAGAIN ? EBUSY : r;
}

static int
recover_environment(struct env *env, const struct env_options *o)
{
	const uint32_t flags = OPEN_FLAGS | DB_CREATE |
			       (o->from_backup ? DB_RECOVER_FATAL : DB_RECOVER);
	int r;

	if ((r = page_clearing_follow_recovery(env)) != 0 ||
	    (r = env_io_set_strict(true)) != 0)
		return r;
	env->is_recovering = true;
	r = env->handle->open(env->handle, o->dir, flags, 0600);
	env->is_recovering = false;
	env_io_set_strict(false);
	return env_io_has_left_hole() && r == 0 ? HOLE_IN_CACHE : r;
}

/* Recovery would overlook such damage, and lose rows or events to it. */
static int
check_before_recovery(const struct env_options *o)
{
	const bool has_own_log = !o->from_backup && !o->without_tables;
	const char *dir = o->dir;
	char why[LOG_CHECK_WHY_SIZE];
	enum err e;
	int r;

	if (!has_own_log && files_have(dir, DATA_FLUSHED) &&
	    ((r = files_remove(dir, DATA_FLUSHED)) != 0 ||
		(r = files_flush_names(dir)) != 0))
		return r;
	e = has_own_log ? log_check_whole(dir, why) : log_check_end(dir, why);
	if (e != ERR_OK)
		log_error("store", "%s", why);
	if (e == ERR_IO)
		return EIO;
	return e == ERR_OK && page_check_folder(dir) ? 0 : DB_RUNRECOVERY;
}

static int
open_all(struct env *env, const struct env_options *o)
{
	const bool in_files = o->recover && !regions_begin(o->dir);
	const size_t cache_bytes =
	    o->cache_bytes > 0
		? memory_limit_cap(o->cache_bytes)
		: env_automatic_cache_bytes(memory_limit(), in_files);
	int r;

	if (in_files)
		log_info("store",
		    "%s: shared regions are kept in files instead of memory, "
		    "which is slower; if it has a file " DATA_REGIONS_IN_FILES
		    ", remove that and restart",
		    o->dir);
	/* Without memory, 5.3.28 crashes, freeing what it has not made yet. */
	if ((r = env_io_set_strict(true)) == 0)
		r = db_env_create(&env->handle, 0);
	env_io_set_strict(false);
	if (r != 0 || (r = configure_handle(env, o, cache_bytes)) != 0)
		return r;
	if (o->recover &&
	    ((r = disk_space_check_recovery(
		  o->dir, in_files ? regions_bytes(cache_bytes) : 0)) != 0 ||
		(r = log_fence_raise(o->dir)) != 0 ||
		(r = env_io_flush_logs(o->dir)) != 0 ||
		(r = check_before_recovery(o)) != 0))
		return r;
	r = o->recover ? recover_environment(env, o)
		       : join_environment(env, o->dir);
	if (r != 0)
		return r;
	env->shared = regions_map_own(o->dir, OWN_REGION_BYTES, o->recover);
	r = env->shared == NULL ? errno : 0;
	regions_find(&env->regions, o->dir);
	if (r != 0)
		return r;
	env->undo_log = (void *)((char *)env->shared + ENV_SHARED_BYTES);
	env->row_cache = row_cache_new(&env->shared->changes);
	env->journal = journal_open(o->dir);
	env->snapshot_cache = snapshot_cache_new(env->undo_log);
	if (in_files && (r = regions_reserve(&env->regions, o->dir)) != 0)
		return r;
	if (!o->without_tables &&
	    (r = page_clearing_open_tables(env, o->recover)) == 0)
		env->flush_mark = flush_mark_open(o->dir);
	return r;
}

/* The library that runs must be the one we were compiled for. */
static bool
version_fits(void)
{
	int major, minor, patch;
	const char *text = db_version(&major, &minor, &patch);

	if (major == DB_VERSION_MAJOR && minor == DB_VERSION_MINOR)
		return true;
	log_error("store", "built for Berkeley DB %d.%d, running with %s",
	    DB_VERSION_MAJOR, DB_VERSION_MINOR, text);
	return false;
}

static void
close_all(struct env *env)
{
	int r;

	block_reader_close_all();
	env_tables_close(env);
	if (env->handle != NULL &&
	    (r = env->handle->close(env->handle, 0)) != 0 &&
	    r != DB_RUNRECOVERY) /* the next agent does so */
		log_warn("store", "closing: %s", db_strerror(r));
	if (env->shared != NULL)
		munmap(env->shared, OWN_REGION_BYTES);
	env_io_end();
	regions_end();
	env_tables_free(&env->tables);
	row_cache_free(&env->row_cache);
	snapshot_cache_free(&env->snapshot_cache);
	journal_close(&env->journal);
	flush_mark_close(&env->flush_mark);
	env->handle = NULL;
	env->shared = NULL;
	env->undo_log = NULL;
	env->regions.n = 0;
}

/* With an empty cache, a page is checked when it is next needed. */
static int
open_again(struct env *env, struct env_options o)
{
	close_all(env);
	env->tables = env_tables_new();
	o.from_backup = false;
	return open_all(env, &o);
}

enum err
env_open(struct env **out, const struct env_options *o)
{
	struct env *env;
	enum err e;
	int r;

	if (!version_fits())
		return ERR_CORRUPT;
	env = xcalloc(1, sizeof(*env));
	env->messages = (struct log_burst){.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "library",
	    .what = "messages",
	    .period_ms = 1000,
	    .most = MESSAGES_PER_S};
	env->dir = xstrdup(o->dir);
	env->may_reopen = o->recover;
	pthread_rwlock_init(&env->pins, NULL);
	env->tables = env_tables_new();
	if ((r = open_all(env, o)) == HOLE_IN_CACHE)
		r = open_again(env, *o);
	e = r == EBUSY && !o->recover ? ERR_BUSY : env_err(r);
	if (e != ERR_OK && e != ERR_RECOVERY && e != ERR_BUSY)
		log_error("store", "opening %s: %s", o->dir, db_strerror(r));
	if (e == ERR_OK)
		*out = env;
	else if (e == ERR_RECOVERY || env_panicked(env))
		env_abandon(&env);
	else
		env_close(&env);
	return e;
}

void
env_close(struct env **envp)
{
	struct env *env = *envp;

	if (env == NULL)
		return;
	close_all(env);
	pthread_rwlock_destroy(&env->pins);
	free(env->dir);
	free(env);
	*envp = NULL;
}

static enum err
rewrite_and_open(struct env *env, const struct env_options *o)
{
	const enum err e = table_rewrite_all(o->dir);
	int r;

	if (e == ERR_RECOVERY)
		return e;
	env->tables = env_tables_new();
	if ((r = open_all(env, o)) == 0)
		return e;
	log_error("store", "opening %s: %s", o->dir, db_strerror(r));
	return ERR_RECOVERY;
}

enum err
env_reopen(struct env *env, const struct env_options *o)
{
	const struct timespec until =
	    clock_mono_time(clock_mono_ms() + UNPIN_MS);
	enum err e;

	assert(env->may_reopen && o->recover);
	if (pthread_rwlock_clockwrlock(&env->pins, CLOCK_MONOTONIC, &until) !=
	    0)
		return ERR_BUSY;
	is_reopening = true;
	if ((e = env_checkpoint(env, 0)) == ERR_OK) {
		close_all(env);
		e = rewrite_and_open(env, o);
	}
	is_reopening = false;
	if (e != ERR_RECOVERY)
		pthread_rwlock_unlock(&env->pins);
	return e;
}

void
env_abandon(struct env **envp)
{
	struct env *env = *envp;

	if (env == NULL)
		return;
	atomic_store(&env->panicked, true);
	block_reader_close_all();
	if (env->handle != NULL) {
		env_panic(env);
		/* Closes the files; frees nothing that is shared (5.3.28:
		 * __env_close_pp returns at its PANIC_CHECK). */
		env->handle->close(env->handle, 0);
	}
	env_io_end();
	regions_end();
	regions_unmap(&env->regions);
	env_tables_free(&env->tables);
	row_cache_free(&env->row_cache);
	snapshot_cache_free(&env->snapshot_cache);
	journal_close(&env->journal);
	flush_mark_close(&env->flush_mark);
	/* Not freed: the library's handles, which point back at env. */
	*envp = NULL;
}

void
env_panic(struct env *env)
{
	atomic_store(&env->panicked, true);
	env_pin(env);
	env->handle->set_flags(env->handle, DB_PANIC_ENVIRONMENT, 1);
	env_unpin(env);
}

bool
env_panicked(const struct env *env)
{
	return atomic_load(&env->panicked);
}

bool
env_is_sound(struct env *env)
{
	uint32_t flags = 0;
	int r;

	env_pin(env);
	r = env->handle->get_flags(env->handle, &flags);
	env_unpin(env);
	return r == 0 && (flags & DB_PANIC_ENVIRONMENT) == 0;
}

/*
 * Recovery undoes nothing unless a transaction has a record after the one at
 * which the checkpoint begins (5.3.28: __db_apprec stops its search before
 * that).  So if a writer died after its first change, which the checkpoint had
 * flushed, that change would stay.  A record of our own is either later, or
 * first.
 */
static int
write_checkpoint(DB_ENV *h, uint32_t kbytes)
{
	DB_TXN *txn;
	int r = h->txn_begin(h, NULL, &txn, 0), ended;

	if (r != 0)
		return r;
	if ((r = h->log_printf(h, txn, "checkpoint")) == 0)
		r = h->txn_checkpoint(h, kbytes, 0, kbytes == 0 ? DB_FORCE : 0);
	ended = txn->abort(txn); /* a commit would log another record */
	return r != 0 ? r : ended;
}

enum err
env_checkpoint(struct env *env, uint32_t kbytes)
{
	uint64_t events;
	int r;

	env_pin(env);
	events = env->flush_mark != NULL ? rollback_count_events(env) : 0;
	if ((r = flush_mark_flush(env)) == 0)
		r = write_checkpoint(env->handle, kbytes);
	if (r == 0 && events > flush_mark_events(env))
		flush_mark_set_events(env, events);
	env_unpin(env);
	return env_err(r);
}

enum err
env_flush(struct env *env)
{
	int r;

	env_pin(env);
	r = flush_mark_flush(env);
	env_unpin(env);
	return env_err(r);
}

static void
count_stream_pages(struct env_stat *s, DB_MPOOL_FSTAT *const *files)
{
	for (; files != NULL && *files != NULL; files++) {
		if (strcmp((*files)->file_name, DATA_STREAMS) != 0)
			continue;
		s->stream_hits += (uint64_t)(*files)->st_cache_hit;
		s->stream_misses += (uint64_t)(*files)->st_cache_miss;
	}
}

enum err
env_stat(struct env *env, struct env_stat *s)
{
	DB_MPOOL_STAT *cache = NULL;
	DB_MPOOL_FSTAT **files = NULL;
	DB_TXN_STAT *txns = NULL;
	DB_ENV *h;
	int r;

	env_pin(env);
	h = env->handle;
	if ((r = h->memp_stat(h, &cache, &files, 0)) == 0 &&
	    (r = h->txn_stat(h, &txns, 0)) == 0)
		*s = (struct env_stat){
		    .cache_hits = (uint64_t)cache->st_cache_hit,
		    .cache_misses = (uint64_t)cache->st_cache_miss,
		    .written_pages = (uint64_t)cache->st_page_out,
		    .dirty_pages = cache->st_page_dirty,
		    .checkpoint_s = (int64_t)txns->st_time_ckp};
	env_unpin(env);
	if (r == 0)
		count_stream_pages(s, files);
	free(cache);
	free(files);
	free(txns);
	return env_err(r);
}

const char *
env_dir(struct env *env)
{
	return env->dir;
}

const char *
env_library(void)
{
	return db_version(NULL, NULL, NULL);
}

void
env_set_fault(struct env *env, unsigned int nth, int db_error)
{
	env->fault = db_error;
	atomic_store(&env->fault_in, nth);
}

int
env_fault(struct env *env)
{
	if (atomic_load(&env->is_interrupted))
		return DB_RUNRECOVERY;
	if (atomic_load_explicit(&env->fault_in, memory_order_relaxed) == 0)
		return 0;
	return atomic_fetch_sub(&env->fault_in, 1) == 1 ? env->fault : 0;
}

size_t
env_dup_regions(struct env *env, int *fds)
{
	size_t n;

	env_pin(env);
	n = regions_dup_memory(fds);
	env_unpin(env);
	return n;
}
