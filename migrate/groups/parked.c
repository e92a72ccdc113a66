#include "config.h"

#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/groups/group.h"
#include "migrate/groups/parked.h"
#include "migrate/groups/streams.h"
#include "migrate/sources/requests.h"
#include "store/events/index_name.h"
#include "store/events/link_format.h"
#include "store/groups/parked/parked.h"
#include "store/groups/parked/removed.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/batch.h"
#include "store/maintenance/import/positions.h"

#define MAX_BYTES ((size_t)4 << 20) /* of a link with its reason */

struct parked {
	const struct migrate_context *context;
	char raw[STREAM_MAX_NAME];
	struct slice name;
	struct import_batch *batch;
	struct guid sought;
	uint64_t visible, remaining; /* here: see removed.h */
};

/* If the entry's event is gone, the link is left without a target. */
enum err
migrate_parked_relink(
    const struct migrate_context *c, struct event *link, struct buf *memory)
{
	struct index_name unused;
	struct buf target = {0};
	struct slice stream;
	int64_t number;
	enum err e = ERR_NO_EVENT;

	if (c->is_preserving || !link_parse(link, &number, &stream) ||
	    !index_name_parse(stream, &unused))
		return ERR_OK;
	if (c->http != NULL)
		e = remote_link(c->http, stream, number, &target);
	buf_fini(memory);
	*memory = target;
	link->data = e == ERR_OK ? buf_slice(memory) : slice("", 0);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static void
open_parked(struct parked *p, const struct migrate_group *g)
{
	*p = (struct parked){.context = g->context};
	p->name = parked_stream(p->raw, &g->wanted.key);
}

static enum err
write_links(struct parked *p)
{
	struct import_counts unused = {0};
	char why[IMPORT_WHY_SIZE];
	enum err e;

	/* Otherwise, numbers below $tb would use up the source's positions. */
	if (p->context->is_preserving)
		import_batch_preserve(p->batch, &(struct import_move){0});
	e = import_write(p->context->store, p->batch, &unused, why);
	import_batch_free(&p->batch);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", why);
	return e;
}

/* It keeps its number, to which the stream's $tb refers. */
static enum err
add_link(void *arg, const struct event *ev)
{
	struct parked *p = arg;
	struct event_line l = {.stream = p->name, .event = *ev};
	struct buf memory = {0};
	enum err e;

	if (ev->type.n > EVENT_MAX_TYPE ||
	    ev->data.n + ev->metadata.n > MAX_BYTES)
		return ERR_TOO_LARGE;
	if (p->batch == NULL)
		p->batch = import_batch_new(false);
	if ((e = migrate_parked_relink(p->context, &l.event, &memory)) ==
	    ERR_OK)
		e = import_batch_add(p->batch, &l, 0, true);
	buf_fini(&memory);
	if (e == ERR_OK && import_batch_is_full(p->batch))
		e = write_links(p);
	return e;
}

enum err
migrate_parked_fetch(const struct migrate_group *g)
{
	struct parked p;
	struct migrate_walk w = {
	    .is_forward = true, .each = add_link, .arg = &p};
	enum err e;

	open_parked(&p, g);
	w.stream = p.name;
	e = migrate_walk_server(g->context, &w);
	if (e == ERR_OK && p.batch != NULL)
		e = write_links(&p);
	import_batch_free(&p.batch);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static enum err
count_links(struct txn *tx, void *arg)
{
	struct parked *p = arg;
	struct removed removed;
	struct stream s;
	enum err e = stream_lookup(tx, p->name, &s);

	p->visible = p->remaining = 0;
	if (e != ERR_OK || s.last < s.first)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	e = parked_load_removed(tx, &s, &removed);
	p->visible = (uint64_t)(s.last - s.first) + 1;
	p->remaining = removed_remaining(&removed);
	return e;
}

enum err
migrate_parked_count(const struct migrate_group *g, uint64_t *n)
{
	struct parked p;
	enum err e;

	open_parked(&p, g);
	e = transaction_read(g->context->store, count_links, &p);
	*n = p.remaining;
	return e;
}

/* ERR_NO_EVENT: it is not parked here. */
static enum err
find_link(struct txn *tx, void *arg)
{
	const struct parked *p = arg;
	struct stream s;
	int64_t number;
	enum err e = stream_lookup(tx, p->name, &s);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_NO_EVENT
							      : e;
	e = stream_find_id(tx, &s, &p->sought, &number);
	return e == ERR_OK && number < s.first ? ERR_NO_EVENT : e;
}

static enum err
check_link(void *arg, const struct event *ev)
{
	struct parked *p = arg;

	p->sought = ev->id;
	return transaction_read(p->context->store, find_link, p);
}

/* A Rill's stream also shows the messages that were removed one by one. */
enum err
migrate_parked_compare(const struct migrate_group *g, bool *differ)
{
	struct parked p;
	struct migrate_walk w = {.each = check_link, .arg = &p};
	enum err e;

	open_parked(&p, g);
	w.stream = p.name;
	if ((e = transaction_read(g->context->store, count_links, &p)) ==
	    ERR_OK)
		e = migrate_walk_server(g->context, &w);
	*differ =
	    e == ERR_NO_EVENT ||
	    (e == ERR_OK &&
		w.visited != (g->context->is_rill ? p.visible : p.remaining));
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM ? ERR_OK : e;
}
