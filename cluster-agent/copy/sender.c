#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster-agent/cluster_node.h"
#include "cluster-agent/copy/sender.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "protocol/requests.pb-c.h"
#include "store/bdb/data_files.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/events/protobuf.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/hot_copy.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

#define CATCH_UP_FACTOR 20   /* times as long as the files were held */
#define ALIVE_MS        1000 /* between two signs of life during a check */

struct copy_sender {
	struct cluster_node *node;
	int64_t began_ms;
	struct channel *channel;
	Pb__CopyEnd end;
	struct hot_copy copy;
	int64_t alive_ms; /* when a check last sent a sign of life */
};

static enum err
send_piece(struct copy_sender *s, const char *file, struct slice bytes)
{
	Pb__CopyPiece piece = PB__COPY_PIECE__INIT;

	piece.file = (char *)(uintptr_t)file;
	piece.data = protobuf_bytes(bytes);
	s->end.bytes += bytes.n;
	return peer_request_send(s->channel, FRAME_FILE, &piece.base,
	    clock_mono_ms() + COPY_SILENT_MS);
}

/* Keep the Raft log for the node: see cluster-agent/raft/trimmer.c. */
static void
extend_pin(struct copy_sender *s)
{
	const int64_t now = clock_mono_ms();
	const int64_t until =
	    now + COPY_SILENT_MS + CATCH_UP_FACTOR * (now - s->began_ms);

	if (until > s->node->copy_kept_ms)
		s->node->copy_kept_ms = until;
}

/*
 * A txn_body_f.  The copy will have this entry, and its node needs those that
 * follow once it has recovered, however many they are by then.
 */
static enum err
record_copied(struct txn *tx, void *arg)
{
	struct copy_sender *s = arg;
	struct log_point applied;
	enum err e = tbl_cluster_get_applied(tx, &applied);

	if (clock_mono_ms() >= s->node->copy_kept_ms)
		s->node->copied_index = applied.index;
	extend_pin(s);
	return e;
}

static enum err
find_end(struct hot_copy *c, struct env *env)
{
	const enum err e = txn_run_once(env, TXN_READ, record_copied, c->arg);

	return e == ERR_OK ? hot_copy_mark_end(c, env) : e;
}

/* The store is only entered for moments: the network may take its time. */
static enum err
visit_store(struct hot_copy *c, hot_copy_step_f *step)
{
	struct copy_sender *s = c->arg;
	struct env *env;
	enum err e = store_enter(s->node->store, 0, &env);

	if (e != ERR_OK)
		return e;
	e = step(c, env);
	store_exit(s->node->store, e);
	return e;
}

static enum err
send_copied(struct hot_copy *c, const struct hot_copy_piece *p)
{
	return send_piece(c->arg, p->file, p->bytes);
}

/* In place of what a check has read.  It also shows that the node has left. */
static enum err
send_sign_of_life(struct copy_sender *s)
{
	if (clock_mono_ms() - s->alive_ms < ALIVE_MS)
		return ERR_OK;
	s->alive_ms = clock_mono_ms();
	return send_piece(s, "", slice("", 0));
}

static enum err
skip_checked(struct hot_copy *c, const struct hot_copy_piece *p)
{
	(void)p;
	return send_sign_of_life(c->arg);
}

/*
 * ERR_NO_EVENT: the segment's file was deleted, emptied or replaced, before or
 * meanwhile, so what was sent may be only a part.
 */
static enum err
send_segment_file(struct copy_sender *s, const char *name)
{
	char *path = xasprintf("%s/%s", s->node->conf->data, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err e = fd >= 0 ? ERR_OK : errno == ENOENT ? ERR_NO_EVENT : ERR_IO;
	uint64_t at = 0;
	struct stat st;
	ssize_t n = 1;

	for (; e == ERR_OK && n > 0; at += (uint64_t)n) {
		n = pread(fd, s->copy.room, s->copy.size, (off_t)at);
		e = n < 0 ? ERR_IO
			  : send_piece(s, name, slice(s->copy.room, (size_t)n));
	}
	if (e == ERR_OK && (fstat(fd, &st) != 0 || st.st_nlink == 0 || at == 0))
		e = ERR_NO_EVENT;
	if (fd >= 0)
		close(fd);
	free(path);
	return e;
}

static enum err
send_end(struct copy_sender *s)
{
	const Pb__CopyEnd end = s->end;

	pb__copy_end__init(&s->end);
	return peer_request_send(s->channel, FRAME_REPLY, &end.base,
	    clock_mono_ms() + COPY_SILENT_MS);
}

static enum err
send_refusal(struct copy_sender *s, const char *sentence)
{
	Pb__RequestFailure m = PB__REQUEST_FAILURE__INIT;

	pb__copy_end__init(&s->end);
	m.reason = (char *)(uintptr_t)sentence;
	return peer_request_send(s->channel, FRAME_FAILURE, &m.base,
	    clock_mono_ms() + COPY_SILENT_MS);
}

static enum err
send_segment(struct copy_sender *s, const Pb__CopyRequest *request)
{
	enum err e;

	if (request == NULL ||
	    request->part != PB__COPY_REQUEST__PART__SEGMENT ||
	    !segment_file_is_named(request->file))
		return ERR_INVALID;
	if ((e = send_segment_file(s, request->file)) == ERR_NO_EVENT)
		return send_refusal(s,
		    "The other node no longer has a segment that it listed.");
	return e == ERR_OK ? send_end(s) : e;
}

static enum err
send_listed(struct copy_sender *s, const struct segment *segment)
{
	Pb__ListedSegment m = PB__LISTED_SEGMENT__INIT;
	Pb__CopyPiece piece = PB__COPY_PIECE__INIT;

	m.first = segment->first;
	m.end = segment->end;
	m.events = segment->events;
	m.bytes = segment->bytes;
	m.hash = protobuf_bytes(slice(segment->hash, sizeof(segment->hash)));
	piece.segment = &m;
	return peer_request_send(s->channel, FRAME_FILE, &piece.base,
	    clock_mono_ms() + COPY_SILENT_MS);
}

static uint64_t
measure_tables(const char *dir)
{
	uint64_t sum = 0, bytes;
	enum table t;
	char *path;

	for (t = 0; t < tables_count(); t++) {
		path = xasprintf("%s/%s", dir, tables_kind(t)->file);
		if (files_size(path, &bytes) == 0)
			sum += bytes;
		free(path);
	}
	return sum;
}

/*
 * The node must also hear of the segments whose files this one has lost: it may
 * have their last copy.
 */
static enum err
add_lost_segments(struct copy_sender *s, struct segment_array *list)
{
	struct segment_array named = {0};
	char name[SEGMENT_NAME_SIZE];
	struct segment found = {0};
	struct env *env;
	enum err e = store_enter(s->node->store, 0, &env);
	size_t i;

	if (e != ERR_OK)
		return e;
	e = txn_run_once(env, TXN_READ, tbl_segments_list, &named);
	store_exit(s->node->store, e);
	for (i = 0; e == ERR_OK && i < named.n; i++) {
		segment_file_name(name, &named.items[i]);
		if (segment_file_describe(s->node->conf->data, name, &found) ==
		    ERR_CORRUPT)
			segment_array_add(list, &named.items[i]);
	}
	segment_array_fini(&named);
	return e;
}

static enum err
send_list(struct copy_sender *s)
{
	const char *dir = s->node->conf->data;
	struct segment_array list = {0};
	enum err e = add_lost_segments(s, &list);
	size_t i;

	if (e == ERR_OK)
		e = segment_array_scan(&list, dir);
	for (i = 0; e == ERR_OK && i < list.n; i++)
		e = send_listed(s, &list.items[i]);
	segment_array_fini(&list);
	s->end.table_bytes = measure_tables(dir);
	return e == ERR_OK ? send_end(s) : e;
}

/* Until the node hangs up. */
static enum err
send_last_segments(struct copy_sender *s)
{
	Pb__CopyRequest *m;
	struct frame f;
	enum err e;

	do {
		e = channel_receive(
		    s->channel, &f, clock_mono_ms() + COPY_SILENT_MS);
		if (e != ERR_OK && e != ERR_UNAVAILABLE)
			return e;
		extend_pin(s);
		if (e == ERR_UNAVAILABLE)
			return ERR_OK;
		if (f.kind != FRAME_COPY)
			return ERR_INVALID;
		m = peer_request_unpack(&pb__copy_request__descriptor, f.bytes);
		e = send_segment(s, m);
		peer_request_free(m);
	} while (e == ERR_OK);
	return e;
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
	/* After the log, the folder has every segment that the log names. */
	if ((e = hot_copy_run(&s->copy)) == ERR_OK &&
	    (e = send_list(s)) == ERR_OK)
		e = send_last_segments(s);
	if (store_enter(node->store, 0, &env) == ERR_OK) {
		keeper_release_logs(node->keeper);
		store_exit(node->store, ERR_OK);
	}
	return e;
}

struct segment_lookup {
	uint64_t position;
	struct segment *found;
};

static enum err
look_up_segment(struct txn *tx, void *arg)
{
	const struct segment_lookup *l = arg;

	return tbl_segments_find(tx, l->position, l->found);
}

/* ERR_NO_EVENT: no closed segment has the position. */
static enum err
find_segment(struct copy_sender *s, uint64_t position, struct segment *found)
{
	struct env *env;
	enum err e = store_enter(s->node->store, 0, &env);

	if (e != ERR_OK)
		return e;
	e = txn_run_once(env, TXN_READ, look_up_segment,
	    &(struct segment_lookup){position, found});
	store_exit(s->node->store, e);
	return e;
}

/* The file may only have been replaced.  Damage is for the checker to log. */
static void
ignore_damage(void *sender, const struct segment_damage *damage)
{
	(void)sender, (void)damage;
}

/* Have the segment checker look at it, and mend it.  Returns ERR_CORRUPT. */
static enum err
report_damage(struct copy_sender *s, uint64_t position)
{
	struct env *env;

	if (store_enter(s->node->store, 0, &env) == ERR_OK) {
		block_reader_put_failure(env, position);
		store_exit(s->node->store, ERR_OK);
	}
	return ERR_CORRUPT;
}

static bool
keep_checking(void *sender, uint64_t bytes_read)
{
	(void)bytes_read;
	return send_sign_of_life(sender) == ERR_OK;
}

/* No file is held for this, so one that is rewritten meanwhile is read again.
 */
static enum err
check_segments(struct copy_sender *s)
{
	const struct segment_check check = {.on_damage = ignore_damage,
	    .proceed = keep_checking,
	    .arg = s,
	    .skips_hash = true};
	struct segment named, failed = {0};
	uint64_t position = 0;
	enum err e;

	while ((e = find_segment(s, position, &named)) == ERR_OK) {
		if (segment_eq(&named, &failed))
			return report_damage(s, position);
		e = segment_file_check(s->node->conf->data, &named, &check);
		if (e == ERR_OK)
			position = named.end;
		else if (e == ERR_CORRUPT)
			failed = named;
		else
			return e;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
send_verdict(struct copy_sender *s, const Pb__CopyRequest *request)
{
	const char *dir = s->node->conf->data;
	const uint64_t bytes = data_files_measure(dir, data_files_is_table) +
			       data_files_measure(dir, segment_file_is_named);
	char why[CONTROL_WHY_SIZE];
	enum err e;

	if (bytes < request->min_bytes)
		return send_refusal(
		    s, "The master's store should fit beside it now.");
	if (bytes > request->max_bytes) {
		snprintf(why, sizeof(why),
		    "The master's store has %" PRIu64
		    " MiB, and may have %" PRIu64
		    " at most: delete streams and scavenge, or enlarge this "
		    "node's disk.",
		    bytes >> 20, request->max_bytes >> 20);
		return send_refusal(s, why);
	}
	s->copy.put = skip_checked;
	if ((e = hot_copy_tables(&s->copy)) == ERR_OK)
		e = check_segments(s);
	if (e == ERR_CORRUPT)
		return send_refusal(s,
		    "The master's store is damaged, and this one may have the "
		    "last copy of some events. Run `rillctl verify` there, and "
		    "replace the file that it names by a sound one, or run "
		    "`rillctl repair`.");
	return e == ERR_OK ? send_end(s) : e;
}

/* The node that asked logs the sentence too. */
static enum err
refuse_older_version(struct copy_sender *s)
{
	static struct log_burst refusals = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "copy",
	    .what = "requests of older versions for the store",
	    .period_ms = 60000,
	    .most = 1};

	if (log_burst_admit(&refusals, clock_mono_ms()))
		log_warn("copy",
		    "a node with an older version of Rill needs a copy of the "
		    "store, which it could not open; upgrade that node");
	return send_refusal(s,
	    "This node's version of Rill cannot open the master's store: "
	    "upgrade this node to " PACKAGE_VERSION ".");
}

static enum err
send_part(struct copy_sender *s, const Pb__CopyRequest *request)
{
	if (MAX(request->layout, 2) < COUNTERS_LAYOUT)
		return refuse_older_version(s);
	if (request->part == PB__COPY_REQUEST__PART__LIST)
		return send_list(s);
	if (request->part != PB__COPY_REQUEST__PART__TABLES &&
	    request->part != PB__COPY_REQUEST__PART__CHECK)
		return send_segment(s, request);
	if (!consensus_leads(s->node->consensus))
		return send_refusal(
		    s, "The node that was asked is not the master.");
	return request->part == PB__COPY_REQUEST__PART__CHECK
		   ? send_verdict(s, request)
		   : send_while_held(s);
}

enum err
copy_sender_serve(
    struct cluster_node *node, struct channel *c, struct slice request)
{
	Pb__CopyRequest *m =
	    peer_request_unpack(&pb__copy_request__descriptor, request);
	struct copy_sender s = {.node = node,
	    .channel = c,
	    .end = PB__COPY_END__INIT,
	    .copy = {.dir = node->conf->data,
		.room = xmalloc(COPY_PIECE_BYTES),
		.size = COPY_PIECE_BYTES,
		.visit = visit_store,
		.find_end = find_end,
		.put = send_copied,
		.arg = &s}};
	const enum err e = m == NULL ? ERR_INVALID : send_part(&s, m);

	if (e != ERR_OK)
		log_warn("copy", "sending the store: %s", err_text(e));
	free(s.copy.room);
	peer_request_free(m);
	return e;
}
