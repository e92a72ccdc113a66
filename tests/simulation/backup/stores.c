#include "config.h"

#include <stdio.h>
#include <sys/param.h>

#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/stores.h"
#include "tests/simulation/world/random.h"

struct store stores[MAX_STORES];

struct store *
store_new(size_t members, bool offloads)
{
	/* Containers of different stores often have the same URLs. */
	const size_t site = random_below(2);
	struct store *s = stores;

	while (s->n > 0)
		if (++s == stores + MAX_STORES)
			return NULL;
	s->n = members;
	EACH_NODE(n, s) {
		n->store = s;
		n->host = (struct host){0};
		n->offloads = offloads;
		snprintf(n->host.name, sizeof(n->host.name), "%c%d",
		    (char)('A' + (s - stores)), (int)(n - s->nodes));
		snprintf(n->url, sizeof(n->url), "%c%d", (char)('p' + site),
		    (int)(n - s->nodes));
	}
	return s;
}

void
store_destroy(struct store *s)
{
	store_kill(s);
	EACH_NODE(n, s)
		node_replace_disk(n, NULL);
	s->n = 0;
}

void
store_start(struct store *s)
{
	EACH_NODE(n, s)
		if (n->state == NODE_OFF || n->state == NODE_WAITING)
			node_start(n);
}

void
store_kill(struct store *s)
{
	EACH_NODE(n, s)
		node_kill(n);
}

struct node *
store_most_advanced(struct store *s)
{
	struct node *best = NULL;

	EACH_NODE(n, s)
		if (n->disk.contents.last != NULL &&
		    (best == NULL ||
			n->disk.contents.last->mark.sequence >
			    best->disk.contents.last->mark.sequence))
			best = n;
	return best;
}

void
store_elect(struct store *s)
{
	struct node *serving[MAX_MEMBERS];
	size_t count = 0;

	EACH_NODE(n, s)
		if (n->state == NODE_SERVING)
			serving[count++] = n;
	s->master = 2 * count > s->n ? serving[random_below(count)] : NULL;
	s->tenure++;
	if (s->master != NULL && s->n > 1)
		report("%s is master", s->master->host.name);
}

struct commit *
store_commit(struct store *s)
{
	struct commit *c =
	    commit_new(s->master->disk.contents.last, &s->master->host);

	c->mark.shipped = MAX(c->mark.shipped, s->master->agent.shipped);
	EACH_NODE(n, s)
		if (n->state == NODE_SERVING)
			n->disk.contents.last = c;
	return c;
}

void
node_start(struct node *n)
{
	node_kill(n);
	run_ids_renew(&n->disk.ids);
	n->agent.ids = n->disk.ids;
	n->agent.started_ms = clock_mono_ms();
	n->state = NODE_STARTING;
	thread_start(&n->starter, &n->host, starter_run, n);
}

void
node_kill(struct node *n)
{
	struct store *s = n->store;
	size_t serving = 0;

	thread_kill(&n->starter);
	thread_kill(&n->shipper);
	thread_kill(&n->uploader);
	n->state = NODE_OFF;
	n->agent = (struct agent){0};
	n->original_of = 0;
	EACH_NODE(other, s)
		serving += other->state == NODE_SERVING;
	if (s->master == n || (s->master != NULL && 2 * serving <= s->n))
		store_elect(s);
}

void
node_replace_disk(struct node *n, const struct disk *d)
{
	node_kill(n);
	n->disk = d != NULL ? *d : (struct disk){0};
	n->relies_on = 0;
}

void
node_adopt(struct node *n, const struct contents *c)
{
	n->disk = (struct disk){.contents = *c,
	    .ids = n->disk.ids,
	    .journal_after = c->last->mark.sequence};
	for (size_t i = 0; i < node_count_excess(n, c->n); i++)
		n->disk.is_offloaded[i] = true;
	n->relies_on = 0;
}

bool
node_recall(struct node *n, size_t i)
{
	if (n->disk.is_offloaded[i] &&
	    !segment_model_recall(&n->disk.contents.segments[i]))
		return false;
	n->disk.is_offloaded[i] = false;
	return true;
}

bool
node_rewrite(struct node *n)
{
	struct contents *c = &n->disk.contents;

	for (size_t i = 0; i < c->n; i++) {
		if (!segment_model_has_waste(&c->segments[i], c->last))
			continue;
		if (!node_recall(n, i))
			return false;
		segment_model_rewrite(&c->segments[i], c->last);
	}
	return true;
}

size_t
node_count_excess(const struct node *n, size_t segments)
{
	return n->offloads && segments > 0 ? segments - 1 : 0;
}

struct claimant
node_claimant(struct node *n, const struct backup_state *state)
{
	return (struct claimant){.ids = &n->agent.ids,
	    .state = state,
	    .url = n->url,
	    .is_member = n->store->n > 1,
	    .has_held = n->agent.held_timeline == state->timeline};
}

void
node_note_held(struct node *n, uint64_t timeline)
{
	n->agent.held_timeline = timeline;
	if (timeline != 0)
		n->disk.ids.n = 1;
}
