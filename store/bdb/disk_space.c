#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/clock.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/slice.h"
#include "store/bdb/data_files.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/handles.h"
#include "store/bdb/regions.h"

/*
 * With less space than this the disk counts as full, since the log buffer may
 * be written at any moment.
 */
#define MIN_FREE_BYTES ENV_LOG_BUFFER_BYTES

/* What upkeep leaves free for the log. */
#define UPKEEP_BYTES (2 * (uint64_t)ENV_LOG_FILE_BYTES)

/*
 * What the disk may still lose once appends are refused: the rest of a log
 * file, the start of the next, and the pages that a checkpoint has yet to
 * write.
 */
#define LATE_BYTES (2 * (uint64_t)ENV_LOG_FILE_BYTES)

/*
 * Once something else has taken all but the ballast: for a start, which fills
 * the rest of a log file, and for deletions.
 */
#define RESCUE_BYTES (2 * (uint64_t)ENV_LOG_FILE_BYTES)

/*
 * What a member leaves free: for the entries and pages that are under way when
 * it stops, and for its next start, which fills the rest of a log file.
 */
#define REPLICATING_BYTES \
	(ENV_LOG_FILE_BYTES + 4 * (uint64_t)ENV_LOG_BUFFER_BYTES)

/* With this much free beyond the reserve, ballast would only waste space. */
#define AMPLE_BYTES ((uint64_t)1 << 30)

/* Work that only deletes rows goes on with so much, or else waits so long. */
#define DELETING_BYTES (4 * (uint64_t)ENV_LOG_BUFFER_BYTES)
#define LOG_WAIT_MS    10000
#define LOG_LOOK_MS    50

/* A log that has just been renewed takes less. */
#define SHORT_LOG_BYTES (3 * (uint64_t)ENV_LOG_BUFFER_BYTES)

#define RELEASE_TRIES 3

#define MIB (1 << 20)

uint64_t
disk_space_free(struct env *env)
{
	struct statvfs disk;

	if (statvfs(env->dir, &disk) != 0)
		return UINT64_MAX;
	return (uint64_t)disk.f_bavail * disk.f_frsize;
}

bool
disk_space_has(struct env *env, uint64_t bytes)
{
	return disk_space_free(env) >= bytes;
}

/* A release gives up if space goes meanwhile, which the log may have taken. */
bool
disk_space_allows_upkeep(struct env *env, uint64_t bytes)
{
	const uint64_t need = bytes + UPKEEP_BYTES;
	bool has = disk_space_has(env, need);
	unsigned int tries = 0;

	while (!has && tries++ < RELEASE_TRIES &&
	       ballast_with_free_bytes(env->dir) >= need)
		has = ballast_release(env->dir, need, 0);
	return has;
}

/* Beside the ballast, UPKEEP_BYTES are free when appends stop. */
bool
disk_space_allows_routine(struct env *env)
{
	return disk_space_has(env, UPKEEP_BYTES - MIN_FREE_BYTES);
}

bool
disk_space_await_deleting(struct env *env)
{
	const int64_t deadline = clock_mono_ms() + LOG_WAIT_MS;

	while (!ballast_release(env->dir, UPKEEP_BYTES, 0) &&
	       !disk_space_has(env, DELETING_BYTES)) {
		if (clock_mono_ms() >= deadline)
			return false;
		clock_sleep_ms(LOG_LOOK_MS);
	}
	return true;
}

bool
disk_space_gains_by_new_log(struct env *env)
{
	return data_files_measure(env->dir, data_files_is_log) >=
		   SHORT_LOG_BYTES &&
	       ballast_release(
		   env->dir, ENV_LOG_FILE_BYTES + SHORT_LOG_BYTES, 0);
}

/*
 * The open segment's table does not shrink when it is closed.  So its new file
 * takes room for good, and the log of that or the next rewrite comes on top.
 */
static uint64_t
rewrite_bytes(struct env *env)
{
	uint64_t open, largest;

	env_pin(env);
	open = atomic_load(&env->shared->open_bytes);
	largest = atomic_load(&env->shared->largest_bytes);
	env_unpin(env);
	return open + MAX(open, largest) + UPKEEP_BYTES;
}

uint64_t
disk_space_beyond_rewrite(struct env *env)
{
	const uint64_t need = rewrite_bytes(env);
	const uint64_t room = ballast_with_free_bytes(env->dir);

	return room - MIN(room, need);
}

/* In bytes.  The reserve is 0 on a disk of unknown size. */
struct disk_budget {
	uint64_t free, reserve;
	uint64_t ballast; /* how much of the reserve it should hold */
};

static struct disk_budget
measure_disk(struct env *env)
{
	struct disk_budget b = {0};
	struct statvfs disk;

	if (statvfs(env->dir, &disk) != 0)
		return b;
	b.free = (uint64_t)disk.f_bavail * disk.f_frsize;
	b.reserve = rewrite_bytes(env) + LATE_BYTES + RESCUE_BYTES;
	b.reserve = MIN(b.reserve, (uint64_t)disk.f_blocks / 2 * disk.f_frsize);
	/* A scavenge or a purge may be running, and must keep its room. */
	b.ballast = b.reserve - MIN(UPKEEP_BYTES, b.reserve / 4 * 3);
	return b;
}

bool
disk_space_is_in_reserve(struct env *env)
{
	const struct disk_budget b = measure_disk(env);

	return b.free < b.reserve &&
	       (b.free + b.ballast < b.reserve ||
		   b.free + ballast_bytes(env->dir) < b.reserve);
}

bool
disk_space_is_exhausted(struct env *env)
{
	const struct disk_budget b = measure_disk(env);

	return b.free + ballast_bytes(env->dir) < b.ballast;
}

int
disk_space_hold_reserve(struct env *env)
{
	const struct disk_budget b = measure_disk(env);
	const uint64_t held = ballast_bytes(env->dir);
	const uint64_t spare = b.free - MIN(b.free, b.reserve - b.ballast);
	uint64_t wanted = MIN(b.ballast, held + spare) / MIB * MIB;

	if (b.free >= b.reserve + AMPLE_BYTES)
		wanted = 0;
	return wanted != held ? ballast_resize(env->dir, wanted) : 0;
}

bool
disk_space_make_room_to_delete(struct env *env)
{
	uint64_t min;

	if (!disk_space_is_low(env))
		return true;
	env_pin(env);
	min = UPKEEP_BYTES + atomic_load(&env->shared->largest_bytes);
	env_unpin(env);
	ballast_release(env->dir, 2 * (uint64_t)MIN_FREE_BYTES, min);
	return !disk_space_is_low(env);
}

bool
disk_space_make_room_to_replicate(struct env *env)
{
	return ballast_release(
		   env->dir, REPLICATING_BYTES, BALLAST_START_BYTES) &&
	       !disk_space_is_at_file_limit(env);
}

bool
disk_space_is_full_for_member(struct env *env)
{
	const uint64_t need = REPLICATING_BYTES + BALLAST_START_BYTES;

	return disk_space_is_low(env) ||
	       (!disk_space_has(env, need) &&
		   ballast_with_free_bytes(env->dir) < need);
}

/* Every write has room for a small one, so the disk is not asked for that. */
bool
disk_space_fits_events(struct env *env, uint64_t bytes)
{
	return 2 * bytes < MIN_FREE_BYTES ||
	       disk_space_has(env, 2 * bytes + MIN_FREE_BYTES);
}

void
disk_space_note_open(struct env *env, uint64_t bytes)
{
	env_pin(env);
	atomic_store(&env->shared->open_bytes, bytes);
	env_unpin(env);
}

void
disk_space_note_largest(struct env *env, uint64_t bytes)
{
	env_pin(env);
	atomic_store(&env->shared->largest_bytes, bytes);
	env_unpin(env);
}

bool
disk_space_knows_largest(struct env *env)
{
	bool knows;

	env_pin(env);
	knows = atomic_load(&env->shared->largest_bytes) > 0;
	env_unpin(env);
	return knows;
}

/* The limit on the size of a file (ulimit -f) that this process has. */
static uint64_t
max_file_size(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_FSIZE, &limit) != 0 ||
	    limit.rlim_cur == RLIM_INFINITY)
		return UINT64_MAX;
	return limit.rlim_cur;
}

bool
disk_space_is_at_file_limit(struct env *env)
{
	uint64_t max = max_file_size();
	enum table t;

	/* Pages count that the next checkpoint will add to a file. */
	for (t = 0; max != UINT64_MAX && t < TABLES; t++)
		if (env_table_bytes(env, t) + ENV_LOG_FILE_BYTES > max)
			return true;
	return false;
}

bool
disk_space_is_low(struct env *env)
{
	return disk_space_is_at_file_limit(env) ||
	       !disk_space_has(env, MIN_FREE_BYTES);
}

/* Whether files may be as large as the smallest store has them. */
static bool
allows_files(const char *dir)
{
	const uint64_t min = 2 * (uint64_t)ENV_LOG_FILE_BYTES;
	uint64_t max = max_file_size();

	if (max == UINT64_MAX)
		return true;
	log_warn("store",
	    "%s: files are limited to %llu MiB (ulimit -f), so the store will "
	    "stop growing at that size",
	    dir, (unsigned long long)(max >> 20));
	if (max >= min)
		return true;
	log_error("store", "%s: at least %llu MiB are needed; raise the limit",
	    dir, (unsigned long long)(min >> 20));
	return false;
}

/*
 * The space that the last log file still needs, since recovery fills its rest
 * with zeros.  Only a file that the library made, and not a spare, lacks blocks
 * there.
 */
static uint64_t
hole_in_log(const char *dir)
{
	char last[256] = "";
	DIR *d = opendir(dir);
	struct dirent *entry;
	struct stat st = {0};

	while (d != NULL && (entry = readdir(d)) != NULL)
		if (slice_starts(slice_str(entry->d_name), DATA_LOG_PREFIX) &&
		    strcmp(entry->d_name, last) > 0)
			snprintf(last, sizeof(last), "%s", entry->d_name);
	if (last[0] != '\0')
		fstatat(dirfd(d), last, &st, 0);
	if (d != NULL)
		closedir(d);
	return st.st_blocks * 512 >= st.st_size
		   ? 0
		   : (uint64_t)(st.st_size - st.st_blocks * 512);
}

/* The library writes to new regions before we can reserve their space. */
int
disk_space_check_recovery(const char *dir, uint64_t region_bytes)
{
	uint64_t need = region_bytes + hole_in_log(dir);
	uint64_t space = regions_held(dir);
	struct statvfs disk;

	if (!allows_files(dir))
		return EFBIG;
	if (need > space)
		ballast_release(dir, need - space + BALLAST_START_BYTES, 0);
	if (statvfs(dir, &disk) != 0)
		return errno;
	space += (uint64_t)disk.f_bavail * disk.f_frsize;
	if (space >= need)
		return 0;
	log_error("store",
	    "%s: the disk is full: %llu MiB are free, %llu MiB needed; free "
	    "some space%s",
	    dir, (unsigned long long)(space >> 20),
	    (unsigned long long)howmany(need + BALLAST_START_BYTES, MIB),
	    region_bytes > 0 ? ", or lower cache_mb" : "");
	return ENOSPC;
}
