#include "config.h"

#include <unistd.h>

#include "lib/clock.h"
#include "lib/identity.h"
#include "store/bdb/tables/switchover.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/timeouts.h"
#include "store/groups/group.h"
#include "store/groups/parked/parked.h"
#include "store/process/consumer_locks.h"
#include "store/process/group_sweep.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

/* A consumer to evict, or with slot 0 a group that needs a TASK_EXPIRE. */
struct job {
	struct group_key key;
	uint32_t slot;
	int64_t token;
};

struct search {
	const struct group_sweep *sweep;
	struct role *role;
	bool is_master;
	int locks;
	struct buf jobs;
};

/* A lone node's store may be a copy of any node's. */
static bool
is_gone(const struct search *s, const struct consumer_profile *c)
{
	const struct group_sweep *sweep = s->sweep;

	if (!role_has_peers(s->role) || c->node == role_node(s->role))
		return consumer_locks_is_free(s->locks, c->token);
	return s->is_master && sweep->is_lost != NULL &&
	       sweep->is_lost(sweep->arg, c->node);
}

static enum err
search_group(struct search *s, struct open_group *h)
{
	struct job job = {.key = h->key};
	struct consumer_record c;
	bool is_due = false;
	enum err e = group_load(h);
	size_t i;

	for (i = 0; i < h->list.n && e == ERR_OK; i++) {
		job.slot = h->list.slots[i].number;
		e = tbl_consumers_get(h->tx, &h->key, job.slot, &c);
		if (e == ERR_NO_EVENT) {
			e = ERR_OK; /* it has just left */
		} else if (e == ERR_OK && is_gone(s, &c.profile)) {
			job.token = c.profile.token;
			buf_add(&s->jobs, &job, sizeof(job));
		}
	}
	if (e != ERR_OK || !s->is_master)
		return e;
	job.slot = 0;
	if (timeouts_are_due(h) ||
	    ((e = checkpoint_is_due(h, &is_due)) == ERR_OK && is_due))
		buf_add(&s->jobs, &job, sizeof(job));
	return e;
}

/* A transaction_f. */
static enum err
search_groups(struct txn *tx, void *search)
{
	struct search *s = search;
	struct open_group h = {
	    .tx = tx, .now = clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000)};
	enum err e;

	buf_reset(&s->jobs);
	if ((e = tbl_switchover_require_open(tx, NULL)) != ERR_OK)
		return e;
	do {
		e = tbl_groups_next(tx, s->sweep->prefix, &h.key, &h.rec);
		if (e == ERR_OK)
			e = search_group(s, &h);
		group_close(&h);
	} while (e == ERR_OK);
	return e == ERR_NO_EVENT ? buf_error(&s->jobs) : e;
}

/* What is wrong with one group must not keep the others waiting. */
static enum err
run_job(struct store *st, const struct job *job)
{
	char parked[STREAM_MAX_NAME];
	struct task t = {.kind = TASK_EVICT,
	    .stream = group_key_stream(&job->key),
	    .name = group_key_name(&job->key),
	    .who = identity_server(),
	    .consumer = {.slot = job->slot, .profile.token = job->token}};
	enum err e;

	if (job->slot == 0) {
		t.kind = TASK_EXPIRE;
		t.stream = parked_stream(parked, &job->key);
	}
	e = submit_change(st, &(struct change){.tasks = &t});
	return e == t.outcome ? ERR_OK : e;
}

enum err
group_sweep_run(const struct group_sweep *sweep)
{
	struct search s = {.sweep = sweep,
	    .role = store_role(sweep->store),
	    .locks = consumer_locks_open(sweep->dir)};
	size_t at;
	enum err e;

	if (s.locks < 0)
		return ERR_IO;
	s.is_master = role_is_master(s.role, NULL);
	e = transaction_read(sweep->store, search_groups, &s);
	close(s.locks);
	for (at = 0; at < s.jobs.n && e == ERR_OK; at += sizeof(struct job))
		e = run_job(sweep->store, (const void *)(s.jobs.p + at));
	buf_fini(&s.jobs);
	return e;
}
