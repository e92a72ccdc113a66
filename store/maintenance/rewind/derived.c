#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "lib/identity.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/messages.h"
#include "store/bdb/tables/retired.h"
#include "store/groups/group.h"
#include "store/groups/task.h"
#include "store/maintenance/rewind/derived.h"
#include "store/projections/projection.h"
#include "store/write/rows.h"

#define BLOCKS_AT_ONCE 1024

struct index_cut {
	uint64_t end;
	struct tbl_indexes_walk walk;
	struct {
		struct index_key key;
		uint64_t number;
	} blocks[BLOCKS_AT_ONCE];
	size_t n;
};

/* A tbl_indexes_each_f. */
static enum err
note_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_cut *c = arg;

	if (b->last < c->end)
		return ERR_OK;
	c->blocks[c->n].key = *k;
	c->blocks[c->n].number = b->number;
	return ++c->n < BLOCKS_AT_ONCE ? ERR_OK : ERR_NO_EVENT;
}

static enum err
find_blocks(struct txn *tx, void *arg)
{
	struct index_cut *c = arg;

	c->n = 0;
	return tbl_indexes_each(tx, &c->walk);
}

static enum err
cut_block(
    struct txn *tx, const struct index_key *k, uint64_t number, uint64_t end)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	const enum err e = tbl_indexes_get(tx, k, number, &b);
	unsigned int n;

	if (e != ERR_OK)
		return e;
	index_block_read(&b, entries);
	n = b.n;
	index_block_begin(&b, number);
	while (b.n < n && entries[b.n].position < end)
		index_block_add(&b, &entries[b.n]);
	return b.n > 0 ? tbl_indexes_put(tx, k, &b)
		       : tbl_indexes_delete(tx, k, number);
}

static enum err
cut_blocks(struct txn *tx, void *arg)
{
	const struct index_cut *c = arg;
	enum err e = tbl_indexes_revise(tx);
	size_t i;

	for (i = 0; i < c->n && e == ERR_OK; i++)
		e = cut_block(
		    tx, &c->blocks[i].key, c->blocks[i].number, c->end);
	return e;
}

enum err
rewind_indexes(struct env *env, uint64_t end)
{
	struct index_cut c = {
	    .end = end, .walk = {.each = note_block, .arg = &c}};
	enum err e;

	while ((e = txn_run_once(env, TXN_READ, find_blocks, &c)) == ERR_OK &&
	       c.n > 0 &&
	       (e = txn_run_once(env, TXN_WRITE_LOCAL, cut_blocks, &c)) ==
		   ERR_OK) {
		c.walk.key = c.blocks[c.n - 1].key;
		c.walk.number = c.blocks[c.n - 1].number;
	}
	return e;
}

/* A group_visit_f. */
static enum err
drop_if_beyond(struct open_group *g, struct message *m, bool *stays)
{
	if (!(*stays = m->place < g->rec.next))
		group_release(g, m);
	return ERR_OK;
}

static enum err
move_back(struct open_group *g, int64_t place)
{
	struct group_record *r = &g->rec;
	enum err e;

	if (r->next <= place)
		return ERR_OK;
	r->next = place;
	r->start = MIN(r->start, place);
	r->rewound = MIN(r->rewound, place);
	r->checkpoint = MIN(r->checkpoint, place);
	r->scan_at = 0;
	g->is_changed = true;
	e = group_visit(g, drop_if_beyond, UINT64_MAX);
	return e == ERR_OK ? group_save(g) : e;
}

struct group_walk {
	uint64_t end;
	struct group_key after, found;
};

static enum err
rewind_next_group(struct txn *tx, void *arg)
{
	struct group_walk *w = arg;
	struct task unused = {0};
	struct open_group g = {
	    .task = &unused, .tx = tx, .key = w->after, .keeps_links = true};
	enum err e = tbl_groups_next(tx, slice_str(""), &g.key, &g.rec);

	w->found = g.key;
	if (e == ERR_OK && (e = tbl_groups_get(tx, &g.key, &g.rec)) == ERR_OK &&
	    (e = group_load(&g)) == ERR_OK &&
	    (e = group_open(&g, group_key_stream(&g.key), identity_server(),
		 true)) == ERR_OK)
		e = move_back(&g, g.feed.source.is_all
				      ? (int64_t)w->end
				      : group_feed_end(&g.feed));
	group_close(&g);
	return e;
}

enum err
rewind_groups(struct env *env, uint64_t end)
{
	struct group_walk w = {.end = end};
	enum err e;

	while ((e = txn_run_once(
		    env, TXN_WRITE_LOCAL, rewind_next_group, &w)) == ERR_OK)
		w.after = w.found;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

struct projection_search {
	struct txn *tx;
	struct slice run;
	struct page *page;
	struct slice name; /* of its stream, in the page */
	struct event event;
	json_t *definition;
};

/* A tbl_streams_each_f.  ERR_TAKEN: this is the one. */
static enum err
match_projection(void *arg, struct slice name, const struct stream_record *r)
{
	struct projection_search *s = arg;
	enum err e;

	if (!slice_starts(name, PROJECTION_STREAM))
		return ERR_NO_STREAM;
	page_reset(s->page);
	s->event.number = r->last;
	if ((e = tbl_events_get(s->tx, s->page, r->id, &s->event)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	json_decref(s->definition);
	s->definition =
	    json_loadb(s->event.data.p, s->event.data.n, JSON_ALLOW_NUL, NULL);
	if (r->is_deleted ||
	    !slice_eq(projection_text(s->definition, "run"), s->run))
		return ERR_OK;
	return (e = page_copy(s->page, name, &s->name)) == ERR_OK ? ERR_TAKEN
								  : e;
}

static enum err
write_new_run(struct rows *rs, struct projection_search *s)
{
	struct new_event ne = {0};
	const struct rows_event re = {.event = &ne,
	    .number = s->event.number + 1,
	    .created = clock_now_ticks()};
	struct target t;
	enum err e;
	char *text;

	projection_new_run(s->definition);
	json_object_del(s->definition, "moved");
	if ((text = json_dumps(s->definition, JSON_COMPACT)) == NULL)
		return ERR_NO_MEMORY;
	s->event.data = slice_str(text);
	guid_random(&s->event.id);
	if ((e = new_event_init(&ne, &s->event)) == ERR_OK &&
	    (e = target_load(rs->tx, &t, s->name)) == ERR_OK &&
	    (e = rows_add(rs, &t, &re)) == ERR_OK)
		e = rows_save(rs, &t);
	new_event_fini(&ne);
	free(text);
	return e;
}

enum err
rewind_projection(struct rows *rs, struct slice state_stream)
{
	struct slice rest = slice_from(state_stream, strlen(PROJECTED_STREAM));
	struct projection_search s = {
	    .tx = rs->tx, .run = slice_take(&rest, '/'), .page = page_new()};
	enum err e = tbl_streams_each(rs->tx,
	    &(struct tbl_streams_walk){.after = slice_str(PROJECTION_STREAM),
		.each = match_projection,
		.arg = &s});

	if (e == ERR_TAKEN)
		e = write_new_run(rs, &s);
	else if (e == ERR_OK)
		e = ERR_NO_STREAM;
	json_decref(s.definition);
	page_free(&s.page);
	return e;
}
