#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#include "cluster-agent/copy/receiver.h"
#include "cluster-agent/copy/sender.h"
#include "cluster-agent/membership/make_room.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/ballast.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/logging/log.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env.h"
#include "store/bdb/repmgr_store.h"

/* Beside tables and segments: the log that is copied, and the node's own. */
#define LOG_BYTES (3 * (uint64_t)ENV_LOG_FILE_BYTES)

/* Two stores with the same events may differ by so much. */
#define VARIANCE_BYTES ((uint64_t)16 << 20)

/* In the copy's folder.  It becomes DATA_COPY_VOUCHED if it is not too old. */
#define REQUESTED     "room-requested"
#define MAX_REQUEST_S 60

static bool
refuse_room(const char *why)
{
	static struct log_burst refusals = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "copy",
	    .what = "failures to make room for the master's store",
	    .period_ms = 60000,
	    .most = 3};

	if (log_burst_admit(&refusals, clock_mono_ms()))
		log_warn("copy",
		    "the disk is full, and this node keeps its old store: %s",
		    why);
	return false;
}

/* A files_filter_f. */
static bool
is_raft_file(const char *name)
{
	return name[0] != '.';
}

/* For which sizes of the master's tables and segments it is worth it. */
static void
set_bounds(struct copy_source *master, const struct room_request *r)
{
	const char *dir = env_dir(r->env);
	char *raft = xasprintf("%s/" DATA_RAFT_FOLDER, dir);
	const uint64_t own = data_files_measure(dir, data_files_is_table) +
			     data_files_measure(dir, segment_file_is_named);
	/* If that is unknown, any store seems to fit beside this one. */
	uint64_t room = ballast_with_free_bytes(dir);

	room = MIN(room, INT64_MAX);
	master->min_bytes = room - MIN(room, LOG_BYTES);
	room += own + data_files_measure(dir, data_files_is_log) +
		data_files_measure(raft, is_raft_file);
	master->max_bytes = room - MIN(room, LOG_BYTES);
	if (r->needs_smaller)
		master->max_bytes =
		    MIN(master->max_bytes, own - MIN(own, VARIANCE_BYTES));
	free(raft);
}

static bool
request_room(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error = store_copy_cancel(dir) == ERR_OK ? 0 : EIO;

	ballast_release(dir, BALLAST_START_BYTES, 0);
	if (error == 0 && (error = files_make_dir(folder)) == 0)
		error = files_mark(folder, REQUESTED);
	free(folder);
	return error == 0 || refuse_room(strerror(error));
}

bool
make_room_request(const struct room_request *r)
{
	static const char *const few =
	    "Too few of the other voters are up to date.";
	struct copy_source master = {.channel = r->master,
	    .timeout_ms = COPY_SILENT_MS,
	    .proceed = r->proceed,
	    .arg = r->arg};
	int error;

	if (!r->is_dispensable(r->arg))
		return refuse_room(few);
	set_bounds(&master, r);
	error = copy_receiver_ask(&master, PB__COPY_REQUEST__PART__CHECK, NULL);
	segment_array_fini(&master.segments);
	if (error == ECANCELED)
		return false;
	if (error != 0)
		return refuse_room(
		    error == ENOMSG || error == EPROTO
			? master.why
			: "The master has not checked its store; "
			  "it may run an older version.");
	return r->is_dispensable(r->arg) ? request_room(env_dir(r->env))
					 : refuse_room(few);
}

/* What a node learned before it was down for a while may no longer be true. */
static int
confirm_request(const char *folder)
{
	char *path = xasprintf("%s/" REQUESTED, folder);
	struct stat st;
	int error = 0;

	if (stat(path, &st) == 0) {
		if (llabs((long long)(time(NULL) - st.st_mtime)) <=
		    MAX_REQUEST_S)
			error = files_mark(folder, DATA_COPY_VOUCHED);
		if (error == 0)
			error = files_remove(folder, REQUESTED);
	}
	free(path);
	return error;
}

static int
give_store_up(const char *dir, const char *folder)
{
	int error;

	log_warn("copy",
	    "the disk has no room for the master's store beside this node's, "
	    "so giving that up; the master has all of its events");
	if (repmgr_store_forget(dir) != ERR_OK)
		return EIO;
	if ((error = files_flush_names(dir)) == 0 &&
	    (error = files_sweep(dir, folder, segment_file_is_named)) == 0 &&
	    (error = disposal_clear(
		 dir, set_aside_is_of_store, PERMIT_VOUCHED)) == 0 &&
	    (error = files_remove(folder, DATA_COPY_VOUCHED)) == 0)
		error = files_flush_names(folder);
	return error;
}

enum err
make_room_finish(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error = confirm_request(folder);

	if (error == 0 && files_have(folder, DATA_COPY_VOUCHED))
		error = give_store_up(dir, folder);
	if (error != 0)
		log_error(
		    "copy", "making room in %s: %s", dir, strerror(error));
	free(folder);
	return error == 0 ? ERR_OK : ERR_IO;
}
