#include "config.h"

#include <assert.h>

#include "tests/simulation/backup/invariants.h"
#include "tests/simulation/backup/operator.h"
#include "tests/simulation/backup/report.h"
#include "tests/simulation/backup/steps.h"
#include "tests/simulation/world/random.h"

#define HOURS_AT_ONCE 5 /* less than a heartbeat */

/* A picture of a store's disks, to which it can be rolled back. */
static struct picture {
	struct disk disks[MAX_MEMBERS];
	size_t n;
} pictures[MAX_STORES];

/* Each takes a node at random, and returns false if it does not apply. */

static bool
append(struct node *n)
{
	if (n->store->master == NULL)
		return false;
	commit_append(store_commit(n->store));
	return true;
}

static bool
erase(struct node *n)
{
	struct commit *c;
	event_set event;

	if (n->store->master == NULL)
		return false;
	c = store_commit(n->store);
	event = events_pick(c->events & ~c->erased);
	c->erased |= event;
	c->erased_here |= event;
	c->unlisted |= event;
	return true;
}

static bool
delete_event(struct node *n)
{
	struct commit *c;

	if (n->store->master == NULL)
		return false;
	c = store_commit(n->store);
	c->deleted |= events_pick(c->events);
	c->events &= ~c->deleted;
	return true;
}

/* Members mostly cut their segments alike. */
static bool
close_segment(struct node *one)
{
	const bool is_alone = random_one_in(4);

	EACH_NODE(n, one->store)
		if (n->state == NODE_SERVING && (n == one || !is_alone))
			contents_close_segment(&n->disk.contents);
	return one->state == NODE_SERVING;
}

static bool
rewrite(struct node *n)
{
	return n->state == NODE_SERVING && node_rewrite(n);
}

static bool
purge(struct node *n)
{
	if (n->store->master == NULL)
		return false;
	operator_purge(n->store);
	return true;
}

static bool
restart(struct node *n)
{
	node_start(n);
	return true;
}

static bool
kill_node(struct node *n)
{
	if (n->state == NODE_OFF)
		return false;
	node_kill(n);
	return true;
}

/* A master that is told to stop ships what it has. */
static bool
stop_store(struct node *n)
{
	if (n->state == NODE_OFF)
		return false;
	threads_run(1500);
	store_kill(n->store);
	return true;
}

static bool
start_store(struct node *n)
{
	if (n->state != NODE_OFF)
		return false;
	store_start(n->store);
	return true;
}

static bool
fail_over(struct node *n)
{
	if (n->store->n == 1)
		return false;
	store_elect(n->store);
	return true;
}

/* Raft has an answer only while the others have all that is committed. */
static bool
lose_disk(struct node *n)
{
	EACH_NODE(other, n->store)
		if (other != n && other->state != NODE_SERVING)
			return false;
	node_replace_disk(n, NULL);
	node_start(n);
	return true;
}

static bool
lose_all_disks(struct node *one)
{
	EACH_NODE(n, one->store)
		node_replace_disk(n, NULL);
	store_start(one->store);
	return true;
}

static bool
cut_off(struct node *one)
{
	EACH_NODE(n, one->store)
		n->host.is_cut_off |= n == one || random_one_in(2);
	return true;
}

static bool
reconnect(struct node *one)
{
	const bool was_cut_off = one->host.is_cut_off;

	EACH_NODE(n, one->store)
		n->host.is_cut_off &= !was_cut_off;
	return was_cut_off;
}

static bool
change_weather(struct node *unused)
{
	weather.has_delays = random_one_in(2);
	weather.fails_one_in =
	    random_one_in(2) ? (size_t)random_magnitude(5, 200) : 0;
	return true;
}

static bool
overflow_journal(struct node *n)
{
	if (n->state != NODE_SERVING)
		return false;
	n->disk.journal_after = n->disk.contents.last->mark.sequence;
	return true;
}

static bool
toggle_offloading(struct node *n)
{
	n->offloads = !n->offloads;
	return restart(n);
}

void
steps_pass_hours(int hours)
{
	for (; hours > 0; hours -= HOURS_AT_ONCE) {
		threads_skip(HOURS_AT_ONCE * HOUR_TICKS);
		threads_run(WATCH_PERIOD_MS + 1000);
	}
}

static bool
pass_hours(struct node *unused)
{
	steps_pass_hours((int)random_between(1, 36));
	return true;
}

static const struct timeline *
pick_timeline(void)
{
	const struct catalog *c = memory_bucket_catalog();

	return c->ntimelines > 0 ? &c->timelines[random_below(c->ntimelines)]
				 : NULL;
}

/* The time or the position of one of a timeline's commits. */
static struct restore_target
pick_moment(void)
{
	const struct timeline *t = pick_timeline();
	const struct commit *c = t != NULL ? commit_shipped(t->id) : NULL;
	struct restore_target target = {0};

	if (c == NULL)
		return target;
	while (c->previous != NULL && !random_one_in(6))
		c = c->previous;
	target.timeline = random_one_in(3) ? t->number : 0;
	target.kind = c->mark.position == 0 || random_one_in(2)
			  ? RESTORE_TIME
			  : RESTORE_POSITION;
	target.value = target.kind == RESTORE_TIME
			   ? c->mark.time
			   : (int64_t)c->mark.position - 1;
	return target;
}

static bool
drill(struct node *unused)
{
	invariants_check_moment(pick_moment());
	return true;
}

static bool
set_clock(struct node *n)
{
	const int64_t error = random_magnitude(1, 400 * 24) * HOUR_TICKS;

	if (n->host.skew != 0)
		n->host.skew = 0;
	else
		n->host.skew = random_one_in(2) ? error : -error;
	return true;
}

static bool
start_staging(struct node *n)
{
	struct store *s = store_new(random_one_in(4) ? 3 : 1, random_one_in(2));

	if (s != NULL)
		store_start(s);
	return s != NULL;
}

/* Of all members, or of one as a lone node. */
static bool
clone_disks(struct node *one)
{
	const bool is_whole = !random_one_in(3);
	struct store *s =
	    store_new(is_whole ? one->store->n : 1, one->offloads);

	if (s == NULL)
		return false;
	report("the clone is %s", s->nodes->host.name);
	EACH_NODE(n, s)
		node_replace_disk(n, is_whole
					 ? &one->store->nodes[n - s->nodes].disk
					 : &one->disk);
	if (random_one_in(2))
		store_start(s);
	return true;
}

static bool
clone_stopped(struct node *n)
{
	const bool has_cloned = stop_store(n) && clone_disks(n);

	store_start(n->store);
	return has_cloned;
}

static bool
take_picture(struct node *one)
{
	struct picture *p = &pictures[one->store - stores];

	p->n = 0;
	EACH_NODE(n, one->store)
		p->disks[p->n++] = n->disk;
	return true;
}

static bool
roll_back(struct node *one)
{
	const struct picture *p = &pictures[one->store - stores];

	if (p->n != one->store->n)
		return false;
	store_kill(one->store);
	EACH_NODE(n, one->store)
		node_replace_disk(n, &p->disks[n - one->store->nodes]);
	store_start(one->store);
	return true;
}

static bool
restore_in_place(struct node *n)
{
	if (operator_is_busy())
		return false;
	if (!random_one_in(4))
		store_kill(n->store);
	return operator_restore(n->store, pick_moment(), !random_one_in(4));
}

static bool
restore_elsewhere(struct node *n)
{
	struct restore_target target = pick_moment();
	struct store *s;

	if (operator_is_busy() || (s = store_new(1, random_one_in(2))) == NULL)
		return false;
	if (random_one_in(2))
		target = (struct restore_target){.timeline = target.timeline};
	return operator_restore(s, target, random_one_in(2));
}

static bool
destroy(struct node *n)
{
	size_t living = 0;

	EACH_STORE(s)
		living += s->n > 0;
	if (living > 1)
		store_destroy(n->store);
	return living > 1;
}

static bool
answer_waiting_node(struct node *n)
{
	if (n->state != NODE_WAITING)
		return false;
	if (random_one_in(2))
		return operator_restore(
		    n->store, (struct restore_target){0}, true);
	operator_keep(n);
	return true;
}

static bool
follow_advice(struct node *n)
{
	return operator_follow(n->agent.obstacle);
}

static bool
forget(struct node *unused)
{
	const struct timeline *t = pick_timeline();

	return t != NULL &&
	       operator_command(
		   random_one_in(4) ? COMMAND_FORGET_BY_FORCE : COMMAND_FORGET,
		   t->number);
}

static bool
choose(struct node *unused)
{
	const struct timeline *t = pick_timeline();

	return t != NULL && operator_command(COMMAND_CHOOSE, t->number);
}

static bool
release_twin(struct node *n)
{
	return n->agent.standing.has_twin &&
	       operator_command(COMMAND_RELEASE_HOLD, n->agent.standing.twin);
}

static struct kind {
	const char *name;
	bool (*take)(struct node *);
	size_t weight;
	enum { ALWAYS, ORDINARY, UNUSUAL } rarity;
} kinds[] = {
    {"append", append, 40, ALWAYS},
    {"close a segment", close_segment, 12, ALWAYS},
    {"start a store", start_store, 30, ALWAYS},
    {"reconnect to the bucket", reconnect, 30, ALWAYS},
    {"drill a moment", drill, 3, ALWAYS},
    {"erase an event", erase, 8, ORDINARY},
    {"delete an event", delete_event, 4, ORDINARY},
    {"rewrite segments", rewrite, 5, ORDINARY},
    {"purge", purge, 6, ORDINARY},
    {"kill and restart a node", restart, 5, ORDINARY},
    {"kill a node", kill_node, 4, ORDINARY},
    {"stop a store", stop_store, 4, ORDINARY},
    {"fail over", fail_over, 6, ORDINARY},
    {"lose a disk", lose_disk, 2, ORDINARY},
    {"lose all disks", lose_all_disks, 1, ORDINARY},
    {"cut off from the bucket", cut_off, 3, ORDINARY},
    {"delay or lose requests and replies", change_weather, 3, ORDINARY},
    {"overflow the journal", overflow_journal, 2, ORDINARY},
    {"switch offloading", toggle_offloading, 1, ORDINARY},
    {"let hours pass", pass_hours, 3, ORDINARY},
    {"set a clock", set_clock, 2, UNUSUAL},
    {"start an empty node with the same settings", start_staging, 2, UNUSUAL},
    {"clone disks as they are", clone_disks, 2, UNUSUAL},
    {"stop a store and clone it", clone_stopped, 2, UNUSUAL},
    {"take a picture of disks", take_picture, 3, UNUSUAL},
    {"roll back to it", roll_back, 3, UNUSUAL},
    {"restore a moment in place", restore_in_place, 2, UNUSUAL},
    {"restore elsewhere", restore_elsewhere, 2, UNUSUAL},
    {"destroy a store", destroy, 3, UNUSUAL},
    {"answer a node that waits", answer_waiting_node, 20, UNUSUAL},
    {"follow a node's advice", follow_advice, 6, UNUSUAL},
    {"backup forget", forget, 2, UNUSUAL},
    {"backup choose", choose, 1, UNUSUAL},
    {"backup release-hold", release_twin, 3, UNUSUAL},
};

#define KINDS (sizeof(kinds) / sizeof(*kinds))
static_assert(KINDS <= MAX_KINDS_OF_STEP, "the totals lack room");

static size_t total_weight;

void
steps_choose(bool is_ordinary)
{
	for (struct kind *k = kinds; k < kinds + KINDS; k++) {
		if ((k->rarity == UNUSUAL && is_ordinary) ||
		    (k->rarity != ALWAYS && random_one_in(3)))
			k->weight = 0;
		total_weight += k->weight;
	}
}

static struct node *
pick_node(void)
{
	struct store *s;

	do
		s = &stores[random_below(MAX_STORES)];
	while (s->n == 0);
	return &s->nodes[random_below(s->n)];
}

void
steps_take(void)
{
	const struct kind *k;
	struct node *n;

	do {
		size_t at = random_below(total_weight);

		for (k = kinds; at >= k->weight; k++)
			at -= k->weight;
		n = pick_node();
	} while (!k->take(n));
	report("== %s: %s", n->host.name, k->name);
	totals->steps++;
	totals->steps_by_kind[k - kinds]++;
}

const char *
steps_name(size_t kind)
{
	return kind < KINDS ? kinds[kind].name : NULL;
}
