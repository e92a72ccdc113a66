#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/move/kurrentdb_log.h"
#include "launcher/move/plan.h"
#include "launcher/plan.h"
#include "launcher/temporary_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/log_fingerprint.h"

void
move_plan_set_defaults(struct plan *p)
{
	if (!p->move.has_kurrentdbs_data || p->as_kurrentdb)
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

/* The record comes last: until it is written, the next start begins again. */
static void
begin_move(struct plan *p)
{
	struct move_record *r = &p->move.record;
	const char *dir = p->store;
	int error;

	json_decref(r->fingerprint);
	kurrentdb_log_describe(p->move.source, plan_has_cluster(p), r);
	r->fingerprint = log_fingerprint_take(p->move.source, r->end);
	if ((error = move_state_set(dir, MOVE_STAGED, false)) == 0)
		error = temporary_folder_remove(
		    arena_printf("%s/" MOVE_STAGING, dir));
	if (error != 0 || (error = files_remove(dir, DATA_MOVE_REPORT)) != 0 ||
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

	/* DATA/copy has a store that the agent is about to install. */
	if (!move_state_has(p->store, MOVE_PENDING) ||
	    files_have(p->store, DATA_COPY_FOLDER)) {
		changed = log_fingerprint_find_change(
		    r->fingerprint, p->move.source, r->end);
		p->move.is_outdated = changed != NULL;
		free(changed);
	} else if (!move_plan_is_current(p)) {
		console_print("KurrentDB's log has grown or changed since the "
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
	else if (error == ENOENT && !files_have(dir, DATA_EVENTS))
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
