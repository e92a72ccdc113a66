#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/slice.h"
#include "store/bdb/data_files.h"
#include "store/bdb/repmgr_store.h"
#include "store/process/move_state.h"

/* What is moved; set_aside_finish() takes them in this order. */
enum aside_part { PART_EVENTS, PART_LOG, PART_PREVIOUS, PART_ALL, PARTS };

/* A files_filter_f. */
static bool
is_events_file(const char *name)
{
	return strcmp(name, SET_ASIDE_EVENTS) == 0;
}

/* A move is requested once its pending folder has the file with the reason. */
static const struct {
	const char *pending, *noun;
	/* For a part that is just some files of a subfolder; else NULL. */
	const char *subfolder;
	files_filter_f *selects;
} parts[PARTS] = {
    [PART_EVENTS] = {SET_ASIDE_PENDING "events", "last events",
	DATA_RAFT_FOLDER, is_events_file},
    [PART_LOG] = {SET_ASIDE_PENDING "log", "Raft log", NULL, NULL},
    [PART_PREVIOUS] = {SET_ASIDE_PENDING "previous", "store",
	DATA_COPY_FOLDER "/" DATA_COPY_PREVIOUS, data_files_is_stored},
    [PART_ALL] = {SET_ASIDE_PENDING "store", "store", NULL, NULL},
};

#define DIGITS "0123456789"

struct aside_move {
	const char *dir;
	char *source, *parent, *pending;
	enum aside_part part;
};

static struct aside_move
begin_aside_move(const char *dir, enum aside_part part)
{
	return (struct aside_move){.dir = dir,
	    .parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, dir),
	    .pending = xasprintf(
		"%s/" DATA_SET_ASIDE_FOLDER "/%s", dir, parts[part].pending),
	    .source = xasprintf("%s/%s", dir,
		parts[part].subfolder != NULL ? parts[part].subfolder : "."),
	    .part = part};
}

static enum err
end_aside_move(struct aside_move *m, int error)
{
	if (error != 0)
		log_error("cluster", "cannot move the %s into %s: %s",
		    parts[m->part].noun, m->parent, strerror(error));
	free(m->parent);
	free(m->pending);
	free(m->source);
	return error == 0 ? ERR_OK : ERR_IO;
}

static int
record_reason(const struct aside_move *m, const char *reason)
{
	char *line = xasprintf("%s\n", reason);
	int error;

	if ((error = files_make_dir(m->parent)) == 0 &&
	    (error = files_flush_names(m->dir)) == 0 &&
	    (error = files_make_dir(m->pending)) == 0 &&
	    (error = files_flush_names(m->parent)) == 0 &&
	    (error = files_write(m->pending, SET_ASIDE_REASON, line)) == 0)
		log_warn("cluster", "setting the %s aside: %s",
		    parts[m->part].noun, reason);
	free(line);
	return error;
}

/*
 * move.json is not among them: it describes KurrentDB's
 * chunks, which rill(1) would move in again without it.
 */
bool
set_aside_is_of_store(const char *name)
{
	return data_files_is_stored(name) ||
	       strcmp(name, DATA_BACKED_UP) == 0 ||
	       strcmp(name, DATA_CHECKED) == 0 ||
	       strcmp(name, DATA_DAMAGED) == 0 ||
	       strcmp(name, DATA_DAMAGED_PAGE) == 0 ||
	       strcmp(name, DATA_FLUSHED) == 0 ||
	       strcmp(name, DATA_PURGED) == 0 ||
	       strcmp(name, DATA_SCAVENGED) == 0 ||
	       strcmp(name, DATA_TIDIED) == 0;
}

/* A files_filter_f. */
static bool
is_raft_segment(const char *name)
{
	return strcmp(name + strspn(name, DIGITS), ".log") == 0;
}

/* A files_filter_f. */
static bool
is_reason_draft(const char *name)
{
	return slice_starts(slice_str(name), SET_ASIDE_REASON);
}

static int
transfer_raft_log(const struct aside_move *m)
{
	char *from = xasprintf("%s/" DATA_RAFT_FOLDER, m->dir);
	char *to = xasprintf("%s/" SET_ASIDE_RAFT_LOG, m->pending);
	int error = 0;

	if (files_may_exist(from) && (error = files_make_dir(to)) == 0 &&
	    (error = files_flush_names(m->pending)) == 0)
		error = files_sweep(from, to, is_raft_segment);
	free(from);
	free(to);
	return error;
}

/* Nothing that stays may make the empty store pass for one with events. */
static int
transfer_store(const struct aside_move *m)
{
	int error;

	if (store_copy_cancel(m->dir) != ERR_OK ||
	    repmgr_store_forget(m->dir) != ERR_OK)
		return EIO;
	if (!files_have(m->dir, MOVE_STAGING) &&
	    (error = move_state_set(m->dir, MOVE_STAGED, false)) != 0)
		return error;
	return files_sweep(m->dir, m->pending, set_aside_is_of_store);
}

static int
transfer_part(const struct aside_move *m)
{
	int error;

	if (parts[m->part].selects != NULL)
		return files_may_exist(m->source)
			   ? files_sweep(
				 m->source, m->pending, parts[m->part].selects)
			   : 0;
	error = transfer_raft_log(m);
	return error == 0 && m->part == PART_ALL ? transfer_store(m) : error;
}

static int
name_folder(const struct aside_move *m)
{
	char name[SET_ASIDE_NAME_SIZE], *path;
	int error;

	aside_folder_choose_name(m->parent, name);
	path = xasprintf("%s/%s", m->parent, name);
	if ((error = disposal_replace(m->pending, path, PERMIT_NONE)) == 0)
		error = files_flush_names(m->parent);
	if (error == 0 && m->part == PART_EVENTS)
		log_error("cluster",
		    "this node's last events were set aside in %s; see "
		    "`rillctl set-aside %s`",
		    path, name);
	else if (error == 0 && m->part != PART_LOG)
		log_error("cluster",
		    "this node's store was set aside in %s; to see the events "
		    "that only it has, run `rillctl set-aside %s` once the "
		    "node has caught up",
		    path, name);
	else if (error == 0)
		log_error("cluster",
		    "this node's Raft log was set aside in %s; see `rillctl "
		    "set-aside`",
		    path);
	free(path);
	return error;
}

static int
complete_aside_move(const struct aside_move *m)
{
	char *reason = xasprintf("%s/" SET_ASIDE_REASON, m->pending);
	const bool is_requested = files_may_exist(reason);
	int error;

	free(reason);
	if (!is_requested)
		return files_may_exist(m->pending)
			   ? disposal_remove_dir(
				 m->pending, is_reason_draft, PERMIT_NONE)
			   : 0;
	/* Whoever wrote the reason may have died before flushing its name. */
	if ((error = files_flush_names(m->pending)) != 0 ||
	    (error = transfer_part(m)) != 0)
		return error;
	return name_folder(m);
}

enum err
set_aside_request(const char *dir, const char *reason)
{
	struct aside_move m = begin_aside_move(dir, PART_ALL);

	return end_aside_move(&m, record_reason(&m, reason));
}

/* A files_each_f. */
static bool
find_raft_segment(void *arg, const char *name)
{
	bool *is_found = arg;

	*is_found = is_raft_segment(name);
	return !*is_found;
}

enum err
set_aside_log(const char *dir, const char *reason)
{
	struct aside_move m = begin_aside_move(dir, PART_LOG);
	char *raft = xasprintf("%s/" DATA_RAFT_FOLDER, dir);
	bool has_log = false;
	int error = files_may_exist(raft)
			? files_each(raft, find_raft_segment, &has_log)
			: 0;

	free(raft);
	if (has_log && (error = record_reason(&m, reason)) == 0)
		error = complete_aside_move(&m);
	return end_aside_move(&m, error);
}

static enum err
move_files_aside(const char *dir, enum aside_part part, const char *reason)
{
	struct aside_move m = begin_aside_move(dir, part);
	int error = 0;

	if (files_have_any(m.source, parts[part].selects) &&
	    (error = record_reason(&m, reason)) == 0)
		error = complete_aside_move(&m);
	return end_aside_move(&m, error);
}

enum err
set_aside_previous(const char *dir, const char *reason)
{
	return move_files_aside(dir, PART_PREVIOUS, reason);
}

enum err
set_aside_events(const char *dir, const char *reason)
{
	return move_files_aside(dir, PART_EVENTS, reason);
}

enum err
set_aside_finish(const char *dir)
{
	struct aside_move m = begin_aside_move(dir, PART_LOG);
	/* This flush keeps a finished move from coming back as a request. */
	enum err e = end_aside_move(
	    &m, files_may_exist(m.parent) ? files_flush_names(m.parent) : 0);
	enum aside_part part;

	for (part = 0; e == ERR_OK && part < PARTS; part++) {
		m = begin_aside_move(dir, part);
		e = end_aside_move(&m, complete_aside_move(&m));
	}
	return e;
}
