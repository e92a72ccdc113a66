#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/membership/in_doubt.h"
#include "cluster-agent/membership/set_aside.h"
#include "cluster-agent/raft/consensus.h"
#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/write_set.h"
#include "store/events/block.h"
#include "store/events/page.h"
#include "store/maintenance/export/comparison.h"
#include "store/maintenance/export/event_line.h"

#define REASON                                                               \
	"the cluster lacks events that this node wrote just before a power " \
	"failure or its upgrade; those were never acknowledged, unless "     \
	"another member has lost writes too"

#define NAME_SIZE 96

/* What a file's name says. */
struct doubt {
	uint64_t cluster;
	struct log_point last; /* the last entry that has events */
};

static void
print_doubt(char name[NAME_SIZE], const struct doubt *d)
{
	snprintf(name, NAME_SIZE,
	    DATA_IN_DOUBT_PREFIX "-%" PRIx64 "-%" PRIx64 "-%" PRIx64
				 "-%" PRIx64 DATA_IN_DOUBT_SUFFIX,
	    d->cluster, d->last.term, d->last.index, d->last.digest);
}

static bool
parse_doubt(struct doubt *d, const char *name)
{
	uint64_t *const fields[] = {
	    &d->cluster, &d->last.term, &d->last.index, &d->last.digest, NULL};
	uint64_t *const *field;
	char printed[NAME_SIZE], *end;
	const char *rest;

	if (!slice_starts(slice_str(name), DATA_IN_DOUBT_PREFIX))
		return false;
	rest = name + strlen(DATA_IN_DOUBT_PREFIX);
	for (field = fields; *field != NULL; field++, rest = end) {
		if (*rest != '-')
			return false;
		**field = strtoull(rest + 1, &end, 16);
	}
	print_doubt(printed, d);
	return strcmp(printed, name) == 0;
}

static enum err
blame_files(const char *dir, int error)
{
	if (error != 0)
		log_error("cluster",
		    "keeping the events that are in doubt, in %s: %s", dir,
		    strerror(error));
	return error == 0 ? ERR_OK : ERR_IO;
}

/* Saving. */

struct saving {
	struct raft_log *log;
	struct buf data, rows; /* of one entry; of one write set */
	struct buf lines;
	struct doubt doubt;
};

/* A write_set_event_f. */
static enum err
add_line(void *lines, const struct block_record *r)
{
	struct event_line l = {.stream = r->stream};
	const enum err e = event_decode(&l.event, r->event);

	l.event.number = r->number;
	if (e == ERR_OK)
		event_line_print(lines, &l);
	return e;
}

/* *flags are those of a part of a write set, and 0 for any other entry. */
static enum err
read_part(struct saving *s, uint64_t index, struct log_entry *entry, int *flags)
{
	const enum err e = raft_log_read(s->log, index, entry, &s->data);

	*flags =
	    e == ERR_OK && entry->type == RAFT_COMMAND ? entry->data.p[0] : 0;
	return e;
}

/* Add the events of the write set that ends with this entry, if one does. */
static enum err
add_write_set(struct saving *s, uint64_t last)
{
	const size_t before = s->lines.n;
	struct log_entry entry;
	uint64_t index = last;
	int flags;
	enum err e = read_part(s, index, &entry, &flags);

	if ((flags & CONSENSUS_LAST_PART) == 0)
		return e;
	while (e == ERR_OK && (flags & CONSENSUS_FIRST_PART) == 0 &&
	       index > raft_log_first(s->log))
		e = read_part(s, --index, &entry, &flags);
	if ((flags & CONSENSUS_FIRST_PART) == 0)
		return e;
	buf_reset(&s->rows);
	while (index <= last &&
	       (e = read_part(s, index++, &entry, &flags)) == ERR_OK)
		buf_add_slice(&s->rows, slice_from(entry.data, 1));
	if (e == ERR_OK && (e = buf_error(&s->rows)) == ERR_OK)
		e = write_set_each_event(
		    buf_slice(&s->rows), add_line, &s->lines);
	if (s->lines.n > before)
		s->doubt.last =
		    (struct log_point){last, entry.term, entry.digest};
	return e;
}

static enum err
write_doubt(const char *dir, struct saving *s)
{
	char *folder = xasprintf("%s/" DATA_RAFT_FOLDER, dir);
	char name[NAME_SIZE];
	enum err e;

	print_doubt(name, &s->doubt);
	buf_add_char(&s->lines, '\0');
	if ((e = buf_error(&s->lines)) == ERR_OK)
		e = blame_files(dir, files_write(folder, name, s->lines.p));
	free(folder);
	return e;
}

enum err
in_doubt_save(
    const char *dir, struct raft_log *log, const struct cluster_row *row)
{
	struct saving s = {.log = log, .doubt.cluster = row->cluster->id};
	uint64_t index = MAX(raft_log_commit(log), row->applied.index);
	enum err e = ERR_OK;

	while (e == ERR_OK && index < raft_log_last_in_doubt(log))
		e = add_write_set(&s, ++index);
	if (e == ERR_OK && (e = buf_error(&s.lines)) == ERR_OK && s.lines.n > 0)
		e = write_doubt(dir, &s);
	buf_fini(&s.data);
	buf_fini(&s.rows);
	buf_fini(&s.lines);
	return e;
}

/* Settling. */

enum doubt_fate { DOUBT_OPEN, DOUBT_APPLIED, DOUBT_PASSED_OVER };

struct settling {
	struct in_doubt *node;
	char *folder; /* Raft's */
	enum err result;

	/* The file in hand. */
	struct doubt doubt;
	enum doubt_fate fate;
	struct buf lines;
	struct txn *tx;
	struct page *page;
};

/* A txn_body_f.  Terms never fall along a log, so a later one decides too. */
static enum err
find_fate(struct txn *tx, void *arg)
{
	struct settling *s = arg;
	const struct log_point last = s->doubt.last;
	struct log_point applied;
	enum err e;

	s->fate = DOUBT_PASSED_OVER;
	if (s->doubt.cluster != s->node->cluster)
		return ERR_OK;
	if ((e = tbl_cluster_get_applied(tx, &applied)) != ERR_OK)
		return e;
	if (applied.index < last.index && applied.term <= last.term)
		s->fate = DOUBT_OPEN;
	else if ((e = tbl_cluster_find_applied(tx, last)) == ERR_OK)
		s->fate = DOUBT_APPLIED;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* An event_line_f.  ERR_NO_EVENT: the tables lack it. */
static enum err
find_line(void *arg, const struct event_line *l)
{
	const struct settling *s = arg;
	struct comparison found;
	const enum err e = comparison_look_up(s->tx, l, s->page, &found);

	if (e != ERR_OK)
		return e;
	return found.presence == PRESENCE_MISSING ||
		       found.presence == PRESENCE_UNKNOWN
		   ? ERR_NO_EVENT
		   : ERR_OK;
}

/* A txn_body_f. */
static enum err
find_lines(struct txn *tx, void *arg)
{
	struct settling *s = arg;

	s->tx = tx;
	return event_line_each(buf_slice(&s->lines), find_line, s);
}

/* A client that got no answer has usually sent them again by now. */
static bool
has_all_events(struct settling *s, const char *path)
{
	return files_load(path, &s->lines) == 0 && s->lines.n > 0 &&
	       txn_run_once(s->node->env, TXN_READ, find_lines, s) == ERR_OK;
}

/*
 * The new name records the decision, so that a restart can carry it out.  The
 * flush keeps a power failure from bringing the file back after a purge.
 */
static enum err
settle_file(struct settling *s, const char *name)
{
	char *path = xasprintf("%s/%s", s->folder, name);
	char *decided = xasprintf("%s/" SET_ASIDE_EVENTS, s->folder);
	int error = s->fate == DOUBT_APPLIED || has_all_events(s, path)
			? disposal_remove(path, PERMIT_SETTLED)
			: disposal_replace(path, decided, PERMIT_NONE);

	if (error == 0)
		error = files_flush_names(s->folder);
	free(path);
	free(decided);
	return error == 0 ? set_aside_events(s->node->dir, REASON)
			  : blame_files(s->node->dir, error);
}

/* A files_each_f.  The tables must be on the disk before the file goes. */
static bool
settle_name(void *arg, const char *name)
{
	struct settling *s = arg;
	struct in_doubt *d = s->node;

	if (!parse_doubt(&s->doubt, name))
		return true;
	s->result = txn_run_once(d->env, TXN_READ, find_fate, s);
	if (s->fate == DOUBT_OPEN ||
	    (s->fate == DOUBT_PASSED_OVER && !d->is_current))
		d->has_more = true;
	else if (s->result == ERR_OK &&
		 (s->result = env_flush(d->env)) == ERR_OK)
		s->result = settle_file(s, name);
	return s->result == ERR_OK;
}

enum err
in_doubt_settle(struct in_doubt *d)
{
	struct settling s = {.node = d,
	    .folder = xasprintf("%s/" DATA_RAFT_FOLDER, d->dir),
	    .result = set_aside_events(d->dir, REASON),
	    .page = page_new()};
	int error;

	d->has_more = false;
	if (s.result == ERR_OK &&
	    (error = files_each(s.folder, settle_name, &s)) != 0 &&
	    error != ENOENT)
		s.result = blame_files(d->dir, error);
	page_free(&s.page);
	buf_fini(&s.lines);
	free(s.folder);
	return s.result;
}
