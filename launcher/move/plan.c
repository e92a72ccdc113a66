#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/move/plan.h"
#include "launcher/plan.h"
#include "launcher/temporary_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/node_folder.h"
#include "lib/shell_word.h"
#include "migrate/kurrentdb/epochs.h"
#include "migrate/kurrentdb/folder.h"
#include "store/process/log_fingerprint.h"
#include "store/process/move_state.h"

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

/*
 * Fill in all but the fingerprint.  Dies if the folder is damaged, or its
 * server is running.
 */
static void
describe_log(const char *path, bool needs_epochs, struct move_record *r)
{
	struct epochs epochs = {0};
	struct folder_error error;
	struct folder folder;

	if (!folder_open(&folder, path, &error) ||
	    (needs_epochs && !epochs_find(&epochs, &folder, &error)))
		console_die("cannot move in: %s", error.why);
	*r = (struct move_record){.end = folder.end,
	    .epochs = epochs.count,
	    .lineage = epochs.lineage};
	folder_close(&folder);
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
	const char *dir = p->store, *word = arena_take(shell_word(dir));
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
		    dir, error == EBADMSG ? "damaged" : strerror(error), word,
		    word);
}

void
move_plan_prepare_ahead(struct plan *p)
{
	const char *dir = p->store, *word = arena_take(shell_word(dir));
	int error;

	if ((p->move.source = move_state_source(dir)) == NULL)
		console_die("there are no chunks of KurrentDB beside %s", dir);
	if (is_moved_in(dir) &&
	    (files_have(dir, DATA_MOVE_RECORD) || node_folder_has_store(dir)))
		console_die(
		    "there is a store in %s already, which may have taken "
		    "appends. To move in again, first run `mv -T %s %s.old`",
		    dir, word, word);
	if ((error = clear_staging(dir)) != 0 ||
	    (error = move_state_set(dir, MOVE_AHEAD, true)) != 0)
		console_die(
		    "cannot begin the move in %s: %s", dir, strerror(error));
}
