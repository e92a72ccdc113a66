#include "config.h"

#include <sys/param.h>

#include "cluster-agent/cluster.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "tests/simulation/commands.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/statistics.h"
#include "tests/simulation/world/disk.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/trace.h"

#define MAX_DRIFT_PERMILLE 40 /* each way; the lease allows a tenth in all */

/* False: it had no effect, or none yet. */
typedef bool fault_f(struct node *victim, int64_t duration);

static void count_fault(fault_f *, const struct node *, int64_t duration);

static int64_t max_duration, last_end;

/* Processes and machines. */

static bool
crash(struct node *n, int64_t duration)
{
	if (!n->machine.is_running)
		return false;
	node_crash(n, duration);
	return true;
}

static bool
restart(struct node *n, int64_t duration)
{
	if (n->process.cluster == NULL || n->process.is_stopping)
		return false;
	return n->process.is_stopping = true;
}

static bool
cut_power(struct node *n, int64_t duration)
{
	const bool was_running = n->machine.is_running;

	node_cut_power(n, duration);
	return was_running;
}

static bool
cut_all_power(struct node *unused, int64_t duration)
{
	bool has_effect = false;

	for (struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE)
			has_effect |= cut_power(n, random_between(0, duration));
	return has_effect;
}

static fault_f interrupt_file_call;

static void
fail_in_file_call(struct machine *m)
{
	const int64_t duration = random_magnitude(MS, max_duration);

	count_fault(interrupt_file_call, this_node(), duration);
	if (random_one_in(3))
		node_crash(this_node(), duration);
	else
		node_cut_power(this_node(), duration);
}

static bool
interrupt_file_call(struct node *n, int64_t duration)
{
	n->machine.file_fault = fail_in_file_call;
	n->machine.file_fault_countdown = random_magnitude(1, 128);
	return false;
}

/* False: the condition already lasts that long. */
static bool
prolong(int64_t *until, int64_t duration)
{
	if (*until >= now + duration)
		return false;
	*until = now + duration;
	return true;
}

static bool
pause_machine(struct node *n, int64_t duration)
{
	return n->machine.is_running &&
	       prolong(&n->machine.paused_until, duration);
}

static bool
drift_clock(struct node *n, int64_t duration)
{
	machine_set_drift(&n->machine,
	    random_between(-MAX_DRIFT_PERMILLE, MAX_DRIFT_PERMILLE));
	return n->machine.is_running;
}

/* The network. */

static bool
cut_link(const struct node *from, const struct node *to, int64_t duration)
{
	struct network_link *link =
	    network_link(from->machine.address, to->machine.address);

	return from != to && prolong(&link->cut_until, duration) &&
	       from->machine.is_running && to->machine.is_running;
}

/* The victim is alone on its side, or has one other node with it. */
static bool
partition(struct node *victim, int64_t duration)
{
	const struct node *ally =
	    random_one_in(2) ? victim : nodes_pick(DUTY_LIVE);
	bool has_effect = false;

	for (const struct node *a = nodes; a < NODES_END; a++)
		for (const struct node *b = nodes; b < NODES_END; b++)
			if ((a == victim || a == ally) !=
			    (b == victim || b == ally))
				has_effect |= cut_link(a, b, duration);
	return has_effect;
}

static bool
cut_one_way(struct node *n, int64_t duration)
{
	const struct node *other = nodes_pick(DUTY_LIVE);

	return random_one_in(2) ? cut_link(n, other, duration)
				: cut_link(other, n, duration);
}

static bool
delay_link(struct node *n, int64_t duration)
{
	const struct node *to = nodes_pick(DUTY_LIVE);
	struct network_link *link =
	    network_link(n->machine.address, to->machine.address);

	link->extra_delay = random_between(duration / 8, duration);
	return to != n && prolong(&link->slow_until, duration) &&
	       n->machine.is_running && to->machine.is_running;
}

static bool
reset_connection(struct node *n, int64_t duration)
{
	return network_reset(&n->machine);
}

/* Disks. */

static bool
slow_disk(struct node *n, int64_t duration)
{
	return n->machine.is_running &&
	       prolong(&n->machine.slow_disk_until, duration);
}

static bool
fill_disk(struct node *n, int64_t duration)
{
	return n->machine.is_running &&
	       prolong(&n->machine.full_disk_until, duration);
}

/* A byte that is not zero, or close to one: the rest of a file is padding. */
static size_t
pick_used_byte(const struct buf *b)
{
	size_t at = b->n - (size_t)random_magnitude(1, (int64_t)b->n);

	if (random_one_in(2))
		at = random_below(b->n);
	while (at > 0 && b->p[at] == 0)
		at--;
	return at - random_below(MIN(at + 1, 32));
}

static bool
flip_bit(struct node *n, bool is_in_vote)
{
	struct file *f =
	    disk_find(n->machine.disk->root, slice_str(DATA_RAFT_FOLDER));
	struct file *chosen = NULL;
	size_t count = 0, at;

	for (f = f == NULL ? NULL : f->children; f != NULL; f = f->sibling)
		if ((strcmp(f->name, DATA_RAFT_STATE) == 0) == is_in_vote &&
		    f->bytes.n > 0 && random_one_in(++count))
			chosen = f;
	if (chosen == NULL)
		return false;
	at = pick_used_byte(&chosen->bytes);
	trace("byte %zu of %zu in %s", at, chosen->bytes.n, chosen->name);
	disk_flip_bit(chosen, 8 * at + random_below(8));
	observer_note_damage(n->machine.disk);
	n->process.has_new_damage = n->machine.is_running;
	return true;
}

static bool
flip_log_bit(struct node *n, int64_t duration)
{
	return flip_bit(n, false);
}

static bool
flip_vote_bit(struct node *n, int64_t duration)
{
	return flip_bit(n, true);
}

/* The mix. */

static const struct {
	const char *name;
	fault_f *inject;
	size_t weight;
	size_t rarity; /* it is in one of so many mixes */
} kinds[] = {
    {"crash", crash, 20, 2},
    {"restart", restart, 8, 2},
    {"power cut", cut_power, 16, 2},
    {"power cut of all nodes", cut_all_power, 3, 3},
    {"crash or power cut in a file call", interrupt_file_call, 30, 2},
    {"pause", pause_machine, 20, 2},
    {"clock drift", drift_clock, 10, 2},
    {"partition", partition, 20, 2},
    {"link cut one way", cut_one_way, 30, 2},
    {"slow link", delay_link, 30, 2},
    {"connection reset", reset_connection, 20, 1},
    {"slow disk", slow_disk, 20, 2},
    {"full disk", fill_disk, 6, 4},
    {"bit flipped in the log", flip_log_bit, 3, 4},
    {"bit flipped in the vote", flip_vote_bit, 3, 5},
    {"old snapshot of one node", operator_roll_back, 3, 6},
    {"old snapshots of several nodes", operator_roll_back_several, 1, 8},
    {"disk wiped", operator_wipe, 3, 4},
    {"disk cloned", operator_clone, 2, 8},
    {"backup restored", operator_restore, 2, 8},
    {"node added", operator_add, 2, 8},
    {"node removed", operator_remove, 4, 4},
    {"node replaced", operator_replace, 2, 8},
    {"node moved to another address", operator_move, 2, 8},
    {"second cluster at a node's address", operator_run_drill, 2, 8},
    {"rebuild-cluster", operator_rebuild, 2, 10},
    {"step-down", operator_step_down, 10, 3},
    {"log purged", operator_purge, 6, 4},
};
static_assert(ARRAY_SIZE(kinds) <= MAX_FAULT_KINDS, "all are counted");

static size_t weights[ARRAY_SIZE(kinds)], total_weight;

const char *
fault_name(size_t kind)
{
	return kind < ARRAY_SIZE(kinds) ? kinds[kind].name : NULL;
}

static void
count_fault(fault_f *inject, const struct node *n, int64_t duration)
{
	size_t kind = 0;

	while (kinds[kind].inject != inject)
		kind++;
	trace("FAULT at node %d: %s, %d ms", n->machine.number,
	    kinds[kind].name, (int)(duration / MS));
	statistics->faults_by_kind[kind]++;
	statistics->faults++;
}

void
faults_choose_mix(void)
{
	max_duration = random_magnitude(200 * MS, 5 * SECONDS);
	total_weight = 0;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		weights[i] =
		    random_one_in(kinds[i].rarity) ? kinds[i].weight : 0;
		weights[i] *= (size_t)random_between(1, 3);
		total_weight += weights[i];
	}
}

void
faults_choose_few(void)
{
	const size_t count = (size_t)random_between(2, 4);

	max_duration = random_magnitude(500 * MS, 8 * SECONDS);
	memset(weights, 0, sizeof(weights));
	for (total_weight = 0; total_weight < count;) {
		const size_t kind = random_below(ARRAY_SIZE(kinds));

		if (kinds[kind].rarity >= 4 || random_one_in(2)) {
			weights[kind]++;
			total_weight++;
		}
	}
}

void
faults_inject(void)
{
	const int64_t duration = random_magnitude(10 * MS, max_duration);
	struct node *victim = nodes_find_master();
	size_t kind = 0;

	if (victim == NULL || !random_one_in(8))
		victim = nodes_pick(DUTY_LIVE);
	for (size_t left = random_below(total_weight); left >= weights[kind];)
		left -= weights[kind++];
	last_end = MAX(last_end, now + duration);
	if (kinds[kind].inject(victim, duration))
		count_fault(kinds[kind].inject, victim, duration);
}

void
faults_end(void)
{
	for (struct node *n = nodes; n < NODES_END; n++) {
		n->machine.file_fault_countdown = 0;
		last_end = MAX(last_end, n->down_until);
	}
	thread_sleep(last_end - now);
}
