/*
 * plan - whether a run preserves positions and index numbers.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/migration.h"
#include "migrate/numbering/rule_history.h"
#include "migrate/options.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/protobuf.h"
#include "store/maintenance/import/first_events.h"
#include "store/maintenance/import/positions.h"
#include "store/process/transaction.h"

#define RENUMBERED                                                            \
	"Positions in $all, and numbers in $ce-, $et-, $bc-, $category- and " \
	"$streams,\nwill be renumbered.  Numbers in other streams stay.  "    \
	"Translate each reader's\ncheckpoint with --reader"

/* What the store is like before the run. */
struct target_state {
	const struct migration *migration;
	struct counters counters;
	struct move move;
	bool is_empty;   /* of applications' streams */
	bool is_new;     /* it has only its first events */
	bool has_sample; /* the preflight's, at the source's position */
};

static enum err
find_sample(struct txn *tx, struct target_state *t)
{
	const struct preflight *p = &t->migration->preflight;
	struct event ev = {.number = p->sample.number};
	struct page *pg = page_new();
	struct stream_record r;
	int64_t number;
	enum err e = tbl_streams_get(tx, slice_str(p->sample.stream), &r);

	if (e == ERR_OK && ev.number < r.first)
		e = tbl_event_ids_get(tx, r.id, &p->sample.id, &number);
	else if (e == ERR_OK &&
		 (e = tbl_events_get(tx, pg, r.id, &ev)) == ERR_OK &&
		 (WIRE_POSITION(ev.position) != p->sample.commit ||
		     guid_cmp(&ev.id, &p->sample.id) != 0))
		e = ERR_NO_EVENT;
	t->has_sample = e == ERR_OK;
	page_free(&pg);
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
inspect_target(struct txn *tx, void *arg)
{
	struct target_state *t = arg;
	enum err e;

	if ((e = import_positions_check_empty(tx)) != ERR_OK && e != ERR_TAKEN)
		return e;
	t->is_empty = e == ERR_OK;
	if ((e = first_events_are_alone(tx)) != ERR_OK && e != ERR_TAKEN)
		return e;
	t->is_new = e == ERR_OK;
	if ((e = tbl_move_get(tx, &t->move)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	e = tbl_counters_get(tx, &t->counters);
	if (e != ERR_OK || t->migration->preflight.sample.stream[0] == '\0')
		return e;
	return find_sample(tx, t);
}

/* The same log may come under another name: first a folder, then its server. */
static bool
continues_move(const struct target_state *t)
{
	const struct migrate_checkpoint *checkpoint = &t->migration->checkpoint;

	return checkpoint->is_in_move ||
	       (t->has_sample &&
		   guid_cmp(&checkpoint->selection, &t->move.selection) == 0);
}

/* Another Rill leaves no gaps for the events that this node writes itself. */
static void
warn_of_shift(const struct migration *m, const struct target_state *t)
{
	uint64_t next =
	    t->counters.position + (m->options->closed && t->move.end == 0);
	bool leaves_space =
	    t->is_new && !m->options->closed && m->options->nstreams == 0;

	if (!leaves_space && m->preflight.first_commit > t->move.end &&
	    m->preflight.first_commit <= next)
		printf(
		    "This node's own events take up positions of the source, "
		    "so "
		    "events will be\nrenumbered in $all by up to %" PRIu64
		    ".  Readers may see that many again, but will miss none.\n",
		    next + 1 - m->preflight.first_commit);
}

static void
warn_of_losses(const struct migration *m)
{
	const struct migrate_context *c = &m->context;

	if (c->folder != NULL)
		puts("Any projection or group that reads $all or an index will "
		     "start over.");
	else if (ctl_http_is_grpc(c->http))
		puts("Any projection that reads $streams or $category- will "
		     "start over.");
	else
		puts("Any projection that reads $all, $streams or $category- "
		     "will start over, and a\ngroup on $all cannot be copied.");
	rule_history_warn(&m->preflight.rules);
}

enum err
migration_plan(struct migration *m)
{
	struct migrate_context *c = &m->context;
	struct target_state t = {.migration = m};
	bool has_more =
	    m->preflight.sample.stream[0] != '\0' || m->options->follow;
	bool has_positions =
	    c->folder != NULL || c->is_rill || ctl_http_is_grpc(c->http);
	enum err e = transaction_read(c->store, inspect_target, &t);

	if (e != ERR_OK) {
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
		return e;
	}
	m->history.earlier.is_continued =
	    !m->checkpoint.exists && continues_move(&t);
	m->checkpoint.is_in_move = has_positions &&
				   !m->checkpoint.was_renumbered &&
				   (t.is_empty || continues_move(&t));
	c->is_preserving = m->checkpoint.is_in_move && t.move.renumbered == 0 &&
			   (t.is_empty || t.counters.floor != 0 || !has_more);
	m->defers_ids = !m->options->follow && c->is_preserving &&
			(t.is_empty || t.move.backfill.is_due ||
			    (c->folder != NULL && t.counters.floor != 0));
	/* A run that continues a renumbering has nothing new to report. */
	if (!has_more || (m->checkpoint.exists && m->checkpoint.was_renumbered))
		return ERR_OK;
	if (c->is_preserving)
		warn_of_shift(m, &t);
	else if (!has_positions)
		printf("AtomPub does not show positions.\n" RENUMBERED
		       ", or migrate from the data folder or over gRPC.\n");
	else
		printf("%s\n" RENUMBERED ", or migrate into an empty store.\n",
		    m->checkpoint.is_in_move
			? "This store has taken appends since "
			  "the last run.  For new events:"
			: "This store is not empty.");
	if (!c->is_preserving && !c->is_rill && m->options->nstreams == 0)
		warn_of_losses(m);
	return ERR_OK;
}

enum err
migration_find_origin(const struct migration *m, enum store_origin *origin)
{
	struct target_state t = {.migration = m};
	enum err e = transaction_read(m->context.store, inspect_target, &t);
	const bool can_tell = m->preflight.sample.stream[0] != '\0' &&
			      m->preflight.sample.commit <= t.move.end;

	if (m->checkpoint.was_renumbered ||
	    (!t.is_empty && (t.move.renumbered > 0 || t.counters.floor == 0)))
		*origin = STORE_HAS_OWN_EVENTS;
	else if (t.is_empty)
		*origin = STORE_IS_EMPTY;
	else if (guid_cmp(&m->checkpoint.selection, &t.move.selection) == 0 &&
		 (t.has_sample || (!can_tell && m->checkpoint.is_in_move)))
		*origin = STORE_HAS_SOURCE;
	else
		*origin = STORE_HAS_OTHER;
	return e;
}
