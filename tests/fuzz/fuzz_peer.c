/*
 * What the other nodes of a cluster send.  An input is tried as a write set, as
 * a status, as an entry of members, and as Raft messages, each of which follows
 * a byte with its length.
 */
#include "config.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "store/bdb/write_set.h"

#ifdef HAVE_RAFT
#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

#include "cluster-agent/membership/auto_reconfiguration.h"
#include "cluster-agent/membership/bootstrap.h"
#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/consensus.c" /* for its private state */
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "cluster-agent/transport/transport.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#endif

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void
check_write_set(struct slice rows)
{
	struct slice rest = rows;
	struct written_row row;
	struct buf again = {0};

	while (write_set_next(&rest, &row)) {
		assert(row.table < WRITE_SET_TABLES);
		write_set_put(&again, row.table, row.key, row.value);
	}
	assert(again.n + rest.n == rows.n);
	buf_fini(&again);
}

#ifdef HAVE_RAFT

/* The node is member 1 of 3 in cluster 7, and has applied 10 entries. */
#define MEMBERS 3
#define CLUSTER 7
#define APPLIED 10

static char folder[] = "/tmp/fuzz_peer.XXXXXX";
static char address[] = "h:1", url[] = "http://h";
static struct conf_cluster settings = {
    .nodes = {{.listen = address, .url = url}},
    .nnodes = 1,
    .size = MEMBERS,
    .heartbeat_ms = 100,
    .log_keep_mb = 1};
static const struct conf conf = {.data = folder, .cluster = &settings};

/* The node has no threads and no connections, and never waits for the disk. */

bool
transport_spawn(const char *name, void *(*run)(void *), void *arg)
{
	(void)name;
	(void)run, (void)arg;
	return true;
}

bool
peers_url(struct peers *p, uint64_t id, char out[CONF_TEXT_MAX + 1])
{
	(void)p, (void)id;
	memcpy(out, url, sizeof(url));
	return true;
}

bool
peers_can_send(struct peers *p, uint64_t id)
{
	(void)p, (void)id;
	return true;
}

void
peers_send(struct peers *p, uint64_t id, const Pb__RaftMessage *m)
{
	struct buf b = {0};

	(void)p, (void)id;
	cluster_view_pack(&b, &m->base);
	buf_fini(&b);
}

int
fsync(int fd)
{
	(void)fd;
	return 0;
}

int
fdatasync(int fd)
{
	return fsync(fd);
}

/* The sender is the only other node, and has the same status but for its id. */
static void
check_status(struct slice bytes)
{
	Pb__NodeStatus *self = cluster_view_read_status(bytes), *other;
	const Pb__NodeStatus *leader;
	struct member_change change;
	struct cluster_view s = {0};

	if (self == NULL)
		return;
	other = cluster_view_read_status(bytes);
	other->id = self->id % MEMBERS + 1;
	cluster_view_add(&s, self, 0);
	cluster_view_add(&s, other, 0);
	bootstrap_decide(&s, &settings, &leader);
	if (self->cluster != NULL) {
		bootstrap_find_rival(&s, &settings);
		bootstrap_find_successor(&s);
		reconfiguration_plan(&s, &settings, &change);
	}
	cluster_view_fini(&s);
}

static void
check_members(struct slice entry)
{
	struct member_list list;

	if (raft_members_read(&list, entry))
		assert(list.nvoters > 0 && list.n <= CLUSTER_MAX_MEMBERS);
	raft_members_fini(&list);
}

static int
remove_found(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st, (void)kind, (void)at;
	return remove(path);
}

static void
remove_folder(void)
{
	nftw(folder, remove_found, 4, FTW_DEPTH | FTW_PHYS);
}

/* The only voter leads at once.  One of three may come to, by a handover. */
static struct consensus *
start_node(size_t voters)
{
	static struct term_and_vote state;
	static struct role *role;
	Pb__ClusterMember members[MEMBERS], *list[MEMBERS];
	Pb__Cluster cluster = PB__CLUSTER__INIT;
	struct consensus_options o = {.conf = &conf,
	    .state = &state,
	    .cluster = &cluster,
	    .applied = {APPLIED, 1, 0}};
	struct consensus *c;
	size_t i;

	if (role == NULL &&
	    (mkdtemp(folder) == NULL || atexit(remove_folder) != 0 ||
		role_open(&role, folder) != ERR_OK ||
		term_and_vote_open(&state, folder) != ERR_OK))
		abort();
	log_init("fuzz", LOG_LEVEL_ERROR);
	role_set_promise(o.role = role, 0);
	state = (struct term_and_vote){
	    .id = 1, .cluster = CLUSTER, .term = 1, .fd = state.fd};
	for (i = 0; i < MEMBERS; i++) {
		pb__cluster_member__init(list[i] = &members[i]);
		members[i].id = i + 1;
		members[i].listen = address;
		members[i].is_voter = i < voters;
	}
	cluster.members = list;
	cluster.n_members = MEMBERS;
	cluster.members_index = 1;
	if (raft_log_create(&o.log, folder, APPLIED + 1) != ERR_OK ||
	    consensus_start(&c, &o) != ERR_OK)
		abort();
	return c;
}

/* What the thread that flushes does. */
static void
flush_log(struct consensus *c)
{
	struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES};

	mutex_lock(&c->mutex);
	raft_log_begin_flush(c->log);
	raft_log_end_flush(c->log);
	event.persisted_entries.index = raft_log_flushed(c->log);
	if (event.persisted_entries.index > c->raft.last_stored)
		step_raft(c, &event);
	core_finish_steps(c);
	mutex_unlock(&c->mutex);
}

/* Messages that contradict what is committed may halt it, but no more. */
static void
check_messages(struct slice rest, size_t voters)
{
	struct consensus *c = start_node(voters);
	size_t n;

	while (rest.n > 0 && (n = (unsigned char)rest.p[0]) < rest.n) {
		flush_log(c);
		consensus_receive(c, slice(rest.p + 1, n));
		assert(c->is_halted || c->commit <= raft_log_last(c->log));
		rest = slice_from(rest, 1 + n);
	}
	raft_close(&c->raft, NULL);
	raft_log_close(&c->log);
	free(c);
}

#endif

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct slice input = slice(data, n);

	check_write_set(input);
#ifdef HAVE_RAFT
	check_status(input);
	check_members(input);
	check_messages(input, MEMBERS);
	check_messages(input, 1);
#endif
	return 0;
}
