#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/membership/store_copy.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/log.h"
#include "lib/slice.h"
#include "protocol/requests.pb-c.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/repmgr_store.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/events/protobuf.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/ipc/channel.h"
#include "store/process/store.h"

/* Empty files there: all of it has come; the old store is gone. */
#define COMPLETE "complete"
#define MOVING   "moving"

#define PIECE_BYTES     ((size_t)512 << 10)
#define FLUSH_BYTES     ((uint64_t)16 << 20) /* so that no flush takes long */
#define SILENT_MS       30000
#define CATCH_UP_FACTOR 20 /* times as long as the tables took */
#define POLL_MS         100

struct copy_sender {
	struct cluster_node *node;
	int64_t began_ms;
	struct channel *channel;
	const char *name; /* of the file */
	Pb__CopyEnd end;
	struct env_pages pages;
	uint32_t first_log, last_log;
	uint64_t last_bytes;
	json_t *segments; /* by name: whether it has been sent whole */
};

static enum err
send_piece(struct copy_sender *s, const void *bytes, size_t n)
{
	Pb__CopyPiece piece = PB__COPY_PIECE__INIT;

	piece.file = (char *)(uintptr_t)s->name;
	piece.data = protobuf_bytes(slice(bytes, n));
	s->end.bytes += n;
	return peer_request_send(
	    s->channel, FRAME_FILE, &piece.base, clock_mono_ms() + SILENT_MS);
}

/*
 * A txn_body_f.  The copy will have this entry, and its node needs those that
 * follow once it has recovered, however many they are by then.
 */
static enum err
record_copied(struct txn *tx, void *arg)
{
	struct copy_sender *s = arg;
	const int64_t now = clock_mono_ms();
	struct log_point applied;
	enum err e = tbl_cluster_get_applied(tx, &applied);

	if (now >= s->node->copy_kept_ms)
		s->node->copied_index = applied.index;
	s->node->copy_kept_ms =
	    now + SILENT_MS + CATCH_UP_FACTOR * (now - s->began_ms);
	return e;
}

/* The store is only entered for moments: the network may take its time. */
enum copy_step { FIND_FIRST_LOG, READ_PAGES, FIND_LOG_END };

static enum err
visit_for_copy(struct copy_sender *s, enum copy_step step)
{
	struct env *env;
	enum err e = store_enter(s->node->store, 0, &env);

	if (e != ERR_OK)
		return e;
	if (step == FIND_FIRST_LOG)
		e = env_copy_first_log(env, &s->first_log);
	else if (step == READ_PAGES)
		e = env_copy_pages(env, &s->pages);
	else if ((e = txn_run_once(env, TXN_READ, record_copied, s)) == ERR_OK)
		e = env_copy_log_end(env, &s->last_log, &s->last_bytes);
	store_exit(s->node->store, e);
	return e;
}

static enum err
send_table(struct copy_sender *s, enum table t)
{
	struct env_pages *p = &s->pages;
	enum err e;

	s->name = tables_kind(t)->file;
	p->table = t;
	p->at = p->end = 0;
	do {
		if ((e = visit_for_copy(s, READ_PAGES)) == ERR_OK)
			e = send_piece(s, p->bytes, p->n);
		p->at += p->n;
	} while (e == ERR_OK && p->at < p->end);
	return e;
}

/*
 * Send a file of the data folder, up to byte end.  ERR_NO_EVENT: it was deleted
 * or replaced, before or meanwhile, so what was sent may be only a part.
 */
static enum err
send_file(struct copy_sender *s, const char *name, uint64_t end)
{
	char *path = xasprintf("%s/%s", s->node->conf->data, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err e = fd >= 0 ? ERR_OK : errno == ENOENT ? ERR_NO_EVENT : ERR_IO;
	uint64_t at = 0;
	struct stat st;
	ssize_t n = 1;

	s->name = name;
	for (; e == ERR_OK && n > 0 && at < end; at += (uint64_t)n) {
		n = pread(
		    fd, s->pages.bytes, MIN(end - at, PIECE_BYTES), (off_t)at);
		e = n < 0 ? ERR_IO : send_piece(s, s->pages.bytes, (size_t)n);
	}
	if (e == ERR_OK && segment_file_is_named(name) &&
	    (fstat(fd, &st) != 0 || st.st_nlink == 0))
		e = ERR_NO_EVENT;
	if (fd >= 0)
		close(fd);
	free(path);
	s->name = NULL;
	return e;
}

static enum err
send_log(struct copy_sender *s, uint32_t file)
{
	char name[ENV_LOG_NAME_SIZE];
	enum err e;

	env_copy_log_name(name, file);
	e = send_file(
	    s, name, file == s->last_log ? s->last_bytes : UINT64_MAX);
	/* A held file is removed only for lack of space. */
	return e == ERR_NO_EVENT ? ERR_DISK_FULL : e;
}

/* A files_each_f. */
static bool
list_unsent(void *arg, const char *name)
{
	json_t *segments = arg;

	if (segment_file_is_named(name) &&
	    json_object_get(segments, name) == NULL)
		json_object_set_new(segments, name, json_false());
	return true;
}

/*
 * Send the segments in the data folder that have not been sent whole.  Without
 * a hold, one may be deleted meanwhile; the receiver then deletes its part too.
 */
static enum err
send_segments(struct copy_sender *s, bool is_held)
{
	const char *name;
	json_t *is_sent;
	void *next;
	enum err e;

	if (files_each(s->node->conf->data, list_unsent, s->segments) != 0)
		return ERR_IO;
	json_object_foreach_safe(s->segments, next, name, is_sent)
	{
		if (json_is_true(is_sent))
			continue;
		if ((e = send_file(s, name, UINT64_MAX)) == ERR_OK)
			json_object_set_new(s->segments, name, json_true());
		else if (e == ERR_NO_EVENT && !is_held)
			json_object_del(s->segments, name);
		else
			return e == ERR_NO_EVENT ? ERR_BUSY : e;
	}
	return ERR_OK;
}

/*
 * The log comes after the tables, so that it has all that changed them
 * meanwhile.  The folder then has every segment that the log names.
 */
static enum err
send_files(struct copy_sender *s)
{
	enum err e = visit_for_copy(s, FIND_FIRST_LOG);
	uint32_t file;
	enum table t;

	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		e = send_table(s, t);
	if (e == ERR_OK)
		e = visit_for_copy(s, FIND_LOG_END);
	for (file = s->first_log; e == ERR_OK && file <= s->last_log; file++)
		e = send_log(s, file);
	return e == ERR_OK ? send_segments(s, true) : e;
}

/* The keeper is there for as long as the store lets anybody in. */
static enum err
send_while_held(struct copy_sender *s)
{
	struct cluster_node *node = s->node;
	struct env *env;
	enum err e;

	if ((e = store_enter(node->store, 0, &env)) != ERR_OK)
		return e;
	keeper_hold_logs(node->keeper);
	store_exit(node->store, ERR_OK);
	s->began_ms = clock_mono_ms();
	e = send_files(s);
	if (store_enter(node->store, 0, &env) == ERR_OK) {
		keeper_release_logs(node->keeper);
		store_exit(node->store, ERR_OK);
	}
	return e;
}

/* The segments take longest, so they go first, while no log is held. */
static enum err
send_store(struct cluster_node *node, struct channel *c)
{
	struct copy_sender s = {.node = node,
	    .channel = c,
	    .end = PB__COPY_END__INIT,
	    .pages = {.bytes = xmalloc(PIECE_BYTES), .size = PIECE_BYTES},
	    .segments = json_object()};
	enum err e;

	if ((e = send_segments(&s, false)) == ERR_OK)
		e = send_while_held(&s);
	json_decref(s.segments);
	free(s.pages.bytes);
	if (e == ERR_OK)
		return peer_request_send(
		    c, FRAME_REPLY, &s.end.base, clock_mono_ms() + SILENT_MS);
	log_warn("copy", "sending the store: %s", err_text(e));
	return e;
}

/* The node that asked logs the sentence too. */
static enum err
refuse_older_version(struct channel *c)
{
	static struct log_burst refusals = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "copy",
	    .what = "requests of older versions for the store",
	    .period_ms = 60000,
	    .most = 1};
	struct buf reply = {0};
	const enum frame_kind kind = peer_request_fail(&reply,
	    "This node's version of Rill cannot open the master's store: "
	    "upgrade this node to " PACKAGE_VERSION ".",
	    false);
	enum err e;

	if (log_burst_admit(&refusals, clock_mono_ms()))
		log_warn("copy",
		    "a node with an older version of Rill needs a copy of the "
		    "store, which it could not open; upgrade that node");
	e = buf_failed(&reply)
		? ERR_NO_MEMORY
		: channel_send(c, (struct frame){kind, buf_slice(&reply)},
		      clock_mono_ms() + SILENT_MS);
	buf_fini(&reply);
	return e;
}

enum err
store_copy_send(
    struct cluster_node *node, struct channel *c, struct slice request)
{
	Pb__CopyRequest *m =
	    peer_request_unpack(&pb__copy_request__descriptor, request);
	enum err e = ERR_INVALID;

	if (m != NULL)
		e = MAX(m->layout, 2) < COUNTERS_LAYOUT
			? refuse_older_version(c)
			: send_store(node, c);
	peer_request_free(m);
	return e;
}

/* A files_filter_f. */
static bool
is_staged_file(const char *name)
{
	return data_files_is_stored(name) ||
	       strncmp(name, COMPLETE, strlen(COMPLETE)) == 0 ||
	       strcmp(name, MOVING) == 0;
}

struct copy_receiver {
	char *folder;
	char name[SEGMENT_NAME_SIZE]; /* no other name is as long */
	char *path;                   /* NULL: no file is open */
	struct files_draft file;
	uint64_t bytes;
	char why[CONTROL_WHY_SIZE]; /* if the sender has refused */
};

static int
end_staged_file(struct copy_receiver *f, bool is_whole)
{
	int error = f->path == NULL ? 0 : files_end(&f->file, is_whole);

	free(f->path);
	f->path = NULL;
	return error;
}

static int
begin_staged_file(struct copy_receiver *f, const char *name)
{
	int error = end_staged_file(f, true);

	if (error != 0)
		return error;
	snprintf(f->name, sizeof(f->name), "%s", name);
	f->file = (struct files_draft){
	    .path = f->path = xasprintf("%s/%s", f->folder, name)};
	if ((error = files_begin(&f->file)) != 0) {
		free(f->path);
		f->path = NULL;
	}
	return error;
}

static int
write_piece(struct copy_receiver *f, const char *name, struct slice piece)
{
	const uint64_t before = f->bytes;
	int error;

	if (!data_files_is_stored(name))
		return EPROTO;
	if (strcmp(name, f->name) != 0 &&
	    (error = begin_staged_file(f, name)) != 0)
		return error;
	f->bytes += piece.n;
	if ((error = files_add(&f->file, piece.p, piece.n)) == 0 &&
	    f->bytes / FLUSH_BYTES != before / FLUSH_BYTES &&
	    fdatasync(f->file.fd) != 0)
		error = errno;
	return error;
}

static int
stage_piece(struct copy_receiver *f, struct slice frame)
{
	Pb__CopyPiece *m =
	    pb__copy_piece__unpack(NULL, frame.n, (const uint8_t *)frame.p);
	int error = m == NULL ? EPROTO
			      : write_piece(f, m->file, protobuf_text(m->data));

	peer_request_free(m);
	return error;
}

static int
end_staging(struct copy_receiver *f, struct frame reply)
{
	Pb__CopyEnd *m;
	bool is_whole;

	if (reply.kind != FRAME_REPLY) {
		peer_request_read_failure(reply, f->why);
		return EPROTO;
	}
	m = peer_request_unpack(&pb__copy_end__descriptor, reply.bytes);
	is_whole = m != NULL && m->bytes == f->bytes && f->path != NULL;
	peer_request_free(m);
	return is_whole ? end_staged_file(f, true) : EPROTO;
}

/* Returns 0 or an errno. */
static int
stage_files(struct copy_receiver *f, struct channel *c,
    store_copy_proceed_f *proceed, void *arg)
{
	int64_t deadline = clock_mono_ms() + SILENT_MS;
	Pb__CopyRequest request = PB__COPY_REQUEST__INIT;
	struct frame frame;
	int error = 0;
	enum err e;

	request.layout = COUNTERS_LAYOUT;
	e = peer_request_send(c, FRAME_COPY, &request.base, deadline);
	c->max_bytes = 2 * PIECE_BYTES;
	while (error == 0 && (e == ERR_OK || e == ERR_BUSY)) {
		if (!proceed(arg))
			return ECANCELED;
		e = channel_receive(c, &frame, clock_mono_ms() + POLL_MS);
		if (e == ERR_BUSY && clock_mono_ms() >= deadline)
			return ETIMEDOUT;
		if (e != ERR_OK)
			continue;
		if (frame.kind != FRAME_FILE)
			return end_staging(f, frame);
		error = stage_piece(f, frame.bytes);
		deadline = clock_mono_ms() + SILENT_MS;
	}
	return error != 0 ? error : ECONNRESET;
}

enum err
store_copy_fetch(const char *dir, struct channel *c,
    store_copy_proceed_f *proceed, void *arg)
{
	struct copy_receiver f = {
	    .folder = xasprintf("%s/" DATA_COPY_FOLDER, dir)};
	int error;

	if ((error = files_make_dir(f.folder)) == 0 &&
	    (error = stage_files(&f, c, proceed, arg)) == 0 &&
	    (error = files_flush_names(dir)) == 0 &&
	    (error = files_flush_names(f.folder)) == 0)
		error = files_write(f.folder, COMPLETE, "");
	end_staged_file(&f, false);
	if (error == 0) {
		log_info(
		    "copy", "copied the store, %" PRIu64 " bytes", f.bytes);
	} else {
		log_warn("copy", "copying the store: %s",
		    f.why[0] != '\0' ? f.why : strerror(error));
		if (files_remove(f.folder, COMPLETE) == 0 &&
		    files_flush_names(f.folder) == 0)
			files_remove_dir(f.folder, is_staged_file);
	}
	free(f.folder);
	return error == 0 ? ERR_OK : ERR_IO;
}

static int
move_file(
    const char *from, const char *name, const char *to, const char *new_name)
{
	char *old_path = xasprintf("%s/%s", from, name);
	char *new_path = xasprintf("%s/%s", to, new_name);
	int error = rename(old_path, new_path) == 0 ? 0 : errno;

	free(old_path);
	free(new_path);
	return error;
}

static int
replace_store(const char *dir, const char *folder)
{
	int error = 0;

	if (files_have(folder, COMPLETE)) {
		if (repmgr_store_forget(dir) != ERR_OK)
			return EIO;
		/* The sender may not have purged as far as this node had. */
		if ((error = files_remove(dir, DATA_PURGED)) == 0 &&
		    (error = files_sweep(dir, NULL, data_files_is_stored)) ==
			0 &&
		    (error = move_file(folder, COMPLETE, folder, MOVING)) == 0)
			error = files_flush_names(folder);
	}
	return error == 0 ? files_sweep(folder, dir, data_files_is_stored)
			  : error;
}

static enum err
end_installing(char *folder, int error)
{
	if (error != 0)
		log_error("copy", "%s: %s", folder, strerror(error));
	free(folder);
	return error == 0 ? ERR_OK : ERR_IO;
}

enum err
store_copy_adopt(const char *dir, const char *subfolder)
{
	char *folder = xasprintf("%s/%s", dir, subfolder);
	int error;

	if ((error = files_sweep(folder, NULL, data_files_is_other)) == 0 &&
	    (error = files_write(folder, COMPLETE, "")) == 0 &&
	    (error = move_file(dir, subfolder, dir, DATA_COPY_FOLDER)) == 0)
		error = files_flush_names(dir);
	return end_installing(folder, error);
}

enum err
store_copy_install(const char *dir, bool *is_copy)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error;

	*is_copy = files_have(folder, COMPLETE) || files_have(folder, MOVING);
	if (*is_copy)
		return end_installing(folder, replace_store(dir, folder));
	/* A folder of that name with other files is not ours. */
	if ((error = files_remove_dir(folder, is_staged_file)) == ENOTEMPTY)
		error = 0;
	if (error == 0 && repmgr_store_is_partial(dir)) {
		log_info(
		    "copy", "removing the incomplete copy of an older version");
		if ((error = files_sweep(dir, NULL, data_files_is_stored)) == 0)
			error = repmgr_store_clear(dir);
	}
	return end_installing(folder, error);
}

enum err
store_copy_finish(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error = files_remove_dir(folder, is_staged_file);

	return end_installing(
	    folder, error == 0 ? files_flush_names(dir) : error);
}

int
store_copy_cancel(const char *dir)
{
	char *folder = xasprintf("%s/" DATA_COPY_FOLDER, dir);
	int error = 0;

	if (files_may_exist(folder) &&
	    (error = files_remove(folder, COMPLETE)) == 0 &&
	    (error = files_remove(folder, MOVING)) == 0)
		error = files_flush_names(folder);
	free(folder);
	return error;
}
