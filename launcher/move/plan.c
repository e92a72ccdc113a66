#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/move/plan.h"
#include "launcher/plan.h"
#include "launcher/temporary_folder.h"
#include "lib/alloc.h"
#include "lib/encoding.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "migrate/kurrentdb/chunk_cursor.h"
#include "migrate/kurrentdb/folder.h"
#include "store/process/log_fingerprint.h"
#include "store/process/move_state.h"

/* An epoch is JSON, between these bytes of its record and the final length. */
#define EPOCH_HEAD 36
#define EPOCH_TAIL 4
#define EPOCH_MAX  4096

/*
 * Each leader begins its term with an epoch record.  A deposed leader may have
 * the longest log and still lack what was acknowledged in a later epoch.
 */
struct epoch_search {
	struct folder folder;
	struct chunk_cursor cursor;
	struct folder_error error;
	uint64_t epochs; /* the last number that was read, plus 1 */
	struct guid id;  /* of that epoch */
};

void
move_plan_set_defaults(struct plan *p)
{
	if (!p->move.has_kurrentdbs_data || p->as_kurrentdb || p->move.is_ahead)
		return;
	if (json_object_get(p->settings, "sign_in") == NULL)
		console_print(
		    "this data comes from KurrentDB, so sign-in is "
		    "required; to let anonymous clients in, add --set "
		    "sign_in=optional");
	plan_default(p, "sign_in", json_string("required"));
	plan_default(p, "permissions", json_string("kurrentdb"));
	plan_default(p, "kurrentdb_accounts", json_true());
	plan_default(p, "scavenge_hours", json_integer(0));
}

bool
move_plan_is_current(const struct plan *p)
{
	json_t *now = log_fingerprint_take(p->move.source, p->move.record.end);
	const bool is_same = json_equal(now, p->move.record.fingerprint);

	json_decref(now);
	return is_same;
}

static void
require_readable(const struct epoch_search *s, bool is_read)
{
	if (!is_read)
		console_die("cannot move in: %s", s->error.why);
}

/* The server leaves out a number that is 0. */
static bool
read_epoch(struct epoch_search *s)
{
	const struct chunk_cursor *c = &s->cursor;
	const uint64_t n = c->next_offset - c->offset - EPOCH_HEAD - EPOCH_TAIL;
	char bytes[EPOCH_MAX];
	json_int_t number = 0;
	const char *id = NULL;
	json_t *epoch = NULL;
	struct slice text;
	bool is_valid;

	if (n <= sizeof(bytes)) {
		if (!folder_file_read(
			&c->file, c->offset + EPOCH_HEAD, bytes, n))
			return false;
		text = encoding_skip_bom(slice(bytes, n));
		epoch = json_loadb(text.p, text.n, 0, NULL);
	}
	is_valid = json_unpack(epoch, "{s?I s?s}", "epochNumber", &number,
		       "epochId", &id) == 0 &&
		   number >= 0 && number <= INT32_MAX &&
		   (id == NULL || guid_parse(&s->id, slice_str(id)));
	json_decref(epoch);
	s->epochs = (uint64_t)number + 1;
	return is_valid ||
	       folder_file_refuse(&c->file, c->offset, "the epoch is damaged");
}

static bool
scan_chunk(struct epoch_search *s, uint64_t to)
{
	struct chunk_cursor *c = &s->cursor;
	bool is_found = false;

	while (chunk_cursor_has_next(c) && c->min_position < to) {
		require_readable(s, chunk_cursor_next(c));
		if (c->record.type == LOG_RECORD_SYSTEM &&
		    c->record.position < to) {
			require_readable(s, read_epoch(s));
			is_found = true;
		}
	}
	return is_found;
}

/* Read the last epoch that begins in this range.  False: there is none. */
static bool
find_last_epoch(struct epoch_search *s, uint64_t from, uint64_t to)
{
	const struct chunk *chunk;

	for (to = MIN(to, s->folder.end); from < to; to = chunk->start) {
		chunk = &s->folder.chunks[folder_find(&s->folder, to - 1)];
		require_readable(s,
		    chunk_cursor_open(&s->cursor, chunk, &s->error) &&
			chunk_cursor_seek(&s->cursor, MAX(from, chunk->start)));
		if (scan_chunk(s, to))
			return true;
	}
	return false;
}

/* Negative if the checkpoint has none. */
static int64_t
read_position(struct epoch_search *s, const char *name)
{
	const char *path = arena_printf("%s/%s", s->folder.path, name);
	char bytes[sizeof(int64_t)];
	struct folder_file file;
	bool is_read;

	is_read = folder_file_open(&file, path, &s->error) &&
		  folder_file_read(&file, 0, bytes, sizeof(bytes));
	folder_file_close(&file);
	return is_read ? log_record_int64(bytes) : -1;
}

/* epoch.chk knows only the epochs that the chaser has passed. */
static void
find_epochs(struct epoch_search *s, struct move_record *r)
{
	const int64_t recorded = read_position(s, "epoch.chk");
	const int64_t chaser = read_position(s, "chaser.chk");
	const uint64_t chased = (uint64_t)MAX(chaser, 0);

	find_last_epoch(s, 0, 1);
	r->lineage = s->id;
	if (!find_last_epoch(s, chased, r->end) &&
	    (recorded < 0 || !find_last_epoch(s, (uint64_t)recorded,
				 (uint64_t)recorded + 1)))
		find_last_epoch(s, 0, chased);
	r->epochs = MAX(s->epochs, 1);
}

/*
 * Fill in all but the fingerprint.  If epoch.chk is of no use, finding the
 * epochs reads the log back to the last one.  Dies if the folder is damaged, or
 * its server is running.
 */
static void
describe_log(const char *folder, bool needs_epochs, struct move_record *r)
{
	struct epoch_search *s = xcalloc(1, sizeof(*s));

	require_readable(s, folder_open(&s->folder, folder, &s->error));
	*r = (struct move_record){.end = s->folder.end};
	if (needs_epochs)
		find_epochs(s, r);
	chunk_cursor_close(&s->cursor);
	folder_close(&s->folder);
	free(s);
}

/* What was copied ahead stays: rillctl compares it with the log. */
static int
clear_staging(const char *dir)
{
	int error = move_state_set(dir, MOVE_STAGED, false);

	if (error != 0 || move_state_has(dir, MOVE_AHEAD))
		return error;
	error = temporary_folder_remove(arena_printf("%s/" MOVE_STAGING, dir));
	return error != 0 ? error : files_remove(dir, DATA_MOVE_REPORT);
}

/* Whether the agent has installed a store, or is about to. */
static bool
is_moved_in(const char *dir)
{
	return !move_state_has(dir, MOVE_PENDING) ||
	       files_have(dir, DATA_COPY_FOLDER "/" DATA_COPY_COMPLETE) ||
	       files_have(dir, DATA_COPY_FOLDER "/" DATA_COPY_MOVING);
}

/* The record comes last: until it is written, the next start begins again. */
static void
begin_move(struct plan *p)
{
	struct move_record *r = &p->move.record;
	const char *dir = p->store;
	int error;

	json_decref(r->fingerprint);
	describe_log(p->move.source, plan_has_cluster(p), r);
	r->fingerprint = log_fingerprint_take(p->move.source, r->end);
	if ((error = clear_staging(dir)) != 0 ||
	    (error = move_state_set(dir, MOVE_CHOSEN, false)) != 0 ||
	    (error = move_state_set(dir, MOVE_UNREADY, r->end > 0)) != 0 ||
	    (error = move_state_set(dir, MOVE_PENDING, r->end > 0)) != 0 ||
	    (error = move_state_write(dir, r)) != 0 ||
	    (error = files_flush_names(p->move.source)) != 0)
		console_die(
		    "cannot begin the move in %s: %s", dir, strerror(error));
}

static void
check_begun_move(struct plan *p)
{
	const struct move_record *r = &p->move.record;
	char *changed;

	if (is_moved_in(p->store)) {
		changed = log_fingerprint_find_change(
		    r->fingerprint, p->move.source, r->end);
		p->move.is_outdated = changed != NULL;
		free(changed);
	} else if (!move_plan_is_current(p)) {
		if (!move_state_has(p->store, MOVE_AHEAD))
			console_print(
			    "KurrentDB's log has grown or changed since the "
			    "move began. Rill has served nothing yet, so the "
			    "move starts over");
		begin_move(p);
	} else if (plan_has_cluster(p) && r->epochs == 0) {
		begin_move(p); /* it was begun by a lone node */
	}
}

void
move_plan_prepare(struct plan *p)
{
	const char *dir = p->store;
	int error;

	if (!p->move.has_kurrentdbs_data)
		return;
	if ((p->move.source = move_state_source(dir)) == NULL) {
		if (move_state_has(dir, MOVE_PENDING))
			console_die("the move into %s is not finished, and "
				    "KurrentDB's chunks are gone from beside "
				    "it; put them back",
			    dir);
		return;
	}
	if ((error = move_state_read(dir, &p->move.record)) == 0)
		check_begun_move(p);
	else if (error == ENOENT && !node_folder_has_store(dir))
		begin_move(p);
	else
		console_die(
		    "cannot tell whether the store in %s has the events of "
		    "KurrentDB's chunks beside it (" DATA_MOVE_RECORD
		    ": %s). To "
		    "move in from the chunks, run `mv -T %s %s.old`; to serve "
		    "the store as it is, move the files chunk-* to another "
		    "folder",
		    dir, error == EBADMSG ? "damaged" : strerror(error), dir,
		    dir);
}

void
move_plan_prepare_ahead(struct plan *p)
{
	const char *dir = p->store;
	int error;

	if ((p->move.source = move_state_source(dir)) == NULL)
		console_die("there are no chunks of KurrentDB beside %s", dir);
	if (is_moved_in(dir) &&
	    (files_have(dir, DATA_MOVE_RECORD) || node_folder_has_store(dir)))
		console_die(
		    "there is a store in %s already, which may have taken "
		    "appends. To move in again, first run `mv -T %s %s.old`",
		    dir, dir, dir);
	if ((error = clear_staging(dir)) != 0 ||
	    (error = move_state_set(dir, MOVE_AHEAD, true)) != 0)
		console_die(
		    "cannot begin the move in %s: %s", dir, strerror(error));
}
