#include "config.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "tests/simulation/node/agent.h"
#include "tests/simulation/node/node.h"
#include "tests/simulation/node/settings.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/random.h"

struct node nodes[MAX_MACHINES];

static char addresses[MAX_MACHINES + 1][32];

static void *
supervise(void *arg)
{
	struct node *n = arg;

	for (;;) {
		if (n->machine.is_running || n->duty == DUTY_NONE) {
			thread_wait(&n->supervisor, NEVER);
		} else if (now < n->down_until) {
			thread_wait(&n->supervisor, n->down_until);
		} else {
			n->machine.is_running = true;
			thread_start(&n->machine, agent_run, n);
		}
	}
	return NULL;
}

void
nodes_init(void)
{
	for (int i = 1; i <= MAX_MACHINES; i++) {
		struct node *n = &nodes[i - 1];

		snprintf(
		    addresses[i], sizeof(addresses[i]), "127.0.0.%d:7001", i);
		n->machine.number = n->machine.address = i;
		n->machine.disk = disk_new();
		settings_equip(&n->machine);
		n->role = xcalloc(1, ROLE_FILE_BYTES);
		thread_start(NULL, supervise, n);
	}
}

size_t
nodes_count(enum duty duty)
{
	size_t count = 0;

	for (struct node *n = nodes; n < NODES_END; n++)
		count += n->duty == duty;
	return count;
}

unsigned int
nodes_live_set(void)
{
	unsigned int set = 0;

	for (struct node *n = nodes; n < NODES_END; n++)
		set = set << 1 | (n->duty == DUTY_LIVE);
	return set;
}

struct node *
nodes_pick(enum duty duty)
{
	size_t skip = random_below(nodes_count(duty));

	for (struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == duty && skip-- == 0)
			return n;
	return NULL;
}

struct node *
nodes_find_master(void)
{
	for (struct node *n = nodes; n < NODES_END; n++)
		if (n->duty == DUTY_LIVE && node_role(n) == ROLE_MASTER)
			return n;
	return NULL;
}

struct node *
nodes_find_url(const char *url)
{
	return &nodes[url[strlen(NODE_URL_PREFIX)] - '1'];
}

const char *
node_address(const struct node *n)
{
	return addresses[n->machine.address];
}

enum role_kind
node_role(const struct node *n)
{
	struct role_view view;

	assert(this_node() == NULL || this_node() == n);
	if (!n->process.admits_clients)
		return ROLE_NONE;
	machine_borrow_clock(&n->machine);
	role_look(n->role, &view);
	return view.kind;
}

struct write *
node_head(const struct node *n)
{
	return store_files_read(n->process.store)->head;
}

static void
plan_restart(struct node *n, int64_t time)
{
	n->process = (struct process){0};
	n->down_until = MAX(n->down_until, time);
	thread_wake_all(&n->supervisor);
}

void
node_crash(struct node *n, int64_t downtime)
{
	plan_restart(n, now + downtime);
	machine_kill_process(&n->machine);
}

/*
 * A reboot forgets the node's promise not to vote.  The lease relies on reboots
 * that take longer than an election timeout, and so they do here.
 */
void
node_cut_power(struct node *n, int64_t downtime)
{
	const int64_t promise_end =
	    machine_when(&n->machine, role_promise(n->role) * MS);

	plan_restart(n, MAX(now + downtime, promise_end));
	memset(n->role, 0, ROLE_FILE_BYTES);
	machine_cut_power(&n->machine);
}

void
node_change_disk(struct node *n, struct disk *disk, int64_t downtime)
{
	node_cut_power(n, downtime);
	n->machine.disk = disk;
	n->last_store = store_files_find(disk->root);
}

void
node_assign(struct node *n, enum duty duty)
{
	node_cut_power(n, 0);
	n->duty = duty;
}
