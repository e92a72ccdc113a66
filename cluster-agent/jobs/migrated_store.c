#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/shell_word.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/move.h"
#include "store/process/log_fingerprint.h"

enum err
migrated_store_flag(const char *dir, enum move_flag flag, bool is_set)
{
	const int error = move_state_set(dir, flag, is_set);

	if (error != 0)
		log_error("move", "%s/" DATA_MOVE_FOLDER ": %s", dir,
		    strerror(error));
	return error == 0 ? ERR_OK : ERR_IO;
}

Pb__NodeStatus__Move
migrated_store_stage(const char *dir)
{
	if (!move_state_has(dir, MOVE_UNREADY))
		return PB__NODE_STATUS__MOVE__NONE;
	if (move_state_has(dir, MOVE_STAGED))
		return PB__NODE_STATUS__MOVE__COPIED;
	return move_state_has(dir, MOVE_CHOSEN)
		   ? PB__NODE_STATUS__MOVE__COPYING
		   : PB__NODE_STATUS__MOVE__WAITING;
}

bool
migrated_store_is_staging(const char *dir)
{
	char *staging = xasprintf("%s/../../" MOVE_STAGING, dir);
	const bool is_staging = files_share_inode(dir, staging);

	free(staging);
	return is_staging;
}

enum err
migrated_store_adopt(const char *dir)
{
	return files_have(dir, MOVE_STAGING)
		   ? store_copy_adopt(dir, MOVE_STAGING, &(struct adoption){0})
		   : ERR_OK;
}

enum err
migrated_store_install(const struct conf *conf, bool *is_copy)
{
	const char *dir = conf->data;
	const bool needs_own =
	    conf->cluster == NULL && move_state_has(dir, MOVE_PENDING);
	enum err e = store_copy_install(dir, is_copy);

	if (e == ERR_OK && !*is_copy && needs_own &&
	    move_state_has(dir, MOVE_STAGED) &&
	    (e = migrated_store_adopt(dir)) == ERR_OK)
		e = store_copy_install(dir, is_copy);
	if (e == ERR_OK && *is_copy)
		return migrated_store_flag(dir, MOVE_PENDING, false);
	if (e != ERR_OK || !needs_own)
		return e;
	log_error("move",
	    "the move into %s is not finished; start `rill` on KurrentDB's "
	    "folder to finish it",
	    dir);
	return ERR_INVALID;
}

/* The record is all zero if there is none. */
static enum err
read_move_record(const char *dir, struct move_record *record)
{
	const int error = move_state_read(dir, record);

	if (error == 0 || error == ENOENT)
		return ERR_OK;
	log_error("move", "cannot read %s/" DATA_MOVE_RECORD ": %s", dir,
	    strerror(error));
	return ERR_INVALID;
}

struct since_move {
	struct move move;
	struct counters counters;
};

/* A txn_body_f. */
static enum err
read_since_move(struct txn *tx, void *arg)
{
	struct since_move *s = arg;
	const enum err e = tbl_move_get(tx, &s->move);

	return e == ERR_OK || e == ERR_NO_EVENT
		   ? tbl_counters_get(tx, &s->counters)
		   : e;
}

static void
advise_on_change(const struct conf *conf, const struct since_move *s)
{
	char *dir = shell_word(conf->data);

	if (s->counters.floor != 0 || s->counters.position == 0) {
		log_error("move",
		    "Rill has taken no appends since the move, except to "
		    "system streams. To move in again, run `mv -T %s %s.old` "
		    "and start the node; changes to accounts, metadata and "
		    "groups stay in the old folder",
		    dir, dir);
	} else {
		log_error("move",
		    "Rill has taken appends since the move, which KurrentDB "
		    "lacks. To keep both: run `mv -T %s %s.old`, and serve "
		    "that folder with `rill --insecure --port 2213 %s.old`",
		    dir, dir, dir);
		log_error("move",
		    "then start KurrentDB, copy the events from position "
		    "%" PRIu64 " on to it with `rillctl switch back`, "
		    "stop both, and start this node, which moves in again",
		    s->move.end);
	}
	if (conf->cluster != NULL)
		log_error("move",
		    "in a cluster, stop all nodes and rename the folder on "
		    "each; another node may have appends that this one lacks, "
		    "so follow the advice of the one that was master last");
	log_error("move",
	    "to serve Rill's store as it is, without what KurrentDB has "
	    "written since, move the files chunk-* to another folder");
	free(dir);
}

enum err
migrated_store_check(const struct conf *conf, struct env *env)
{
	char *source = move_state_source(conf->data), *changed = NULL;
	struct move_record r = {0};
	struct since_move since;
	enum err e = source == NULL ? ERR_OK : read_move_record(conf->data, &r);

	if (r.fingerprint != NULL)
		changed =
		    log_fingerprint_find_change(r.fingerprint, source, r.end);
	if (changed != NULL) {
		log_error("move",
		    "KurrentDB's log has grown or changed since the move "
		    "(%s/%s differs), so Rill's store is out of date and is "
		    "not served",
		    source, changed);
		if (txn_run_once(env, TXN_READ, read_since_move, &since) ==
		    ERR_OK)
			advise_on_change(conf, &since);
		e = ERR_INVALID;
	}
	json_decref(r.fingerprint);
	free(changed);
	free(source);
	return e;
}

enum err
migrated_store_describe(const char *dir, bool is_pristine, Pb__StoreVersion *v)
{
	struct move_record r;
	enum err e;

	if (!move_state_has(dir, MOVE_UNREADY) ||
	    (is_pristine && !move_state_has(dir, MOVE_PENDING) &&
		!move_state_has(dir, MOVE_STAGED)))
		return ERR_OK;
	if ((e = read_move_record(dir, &r)) == ERR_OK && r.end > 0) {
		v->kind = PB__STORE_VERSION__KIND__KURRENTDB;
		v->term = r.epochs;
		v->position = r.end;
		guid_print(v->id, &r.lineage);
	}
	json_decref(r.fingerprint);
	return e;
}

enum err
migrated_store_finish(const struct conf *conf)
{
	if (conf->sign_in == CONF_SIGN_IN_OPTIONAL &&
	    move_state_has(conf->data, MOVE_UNREADY))
		log_warn("move",
		    "anonymous clients of this node can read and write all of "
		    "KurrentDB's streams that no ACL closes; to keep them out, "
		    "set \"sign_in\" to \"required\"");
	return migrated_store_flag(conf->data, MOVE_UNREADY, false);
}
