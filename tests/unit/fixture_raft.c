#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/raft/members.h"
#include "cluster-agent/raft/node.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/log.h"
#include "tests/unit/fixture_raft.h"

#define CLUSTER     77
#define MAX_SENT    1024
#define MAX_ENTRIES 40
#define MAX_THREADS 2
#define TIME_LIMIT  60 /* seconds for a test, which else hangs */

static _Atomic int64_t boot_ms;
static _Atomic int64_t timer_read_ms; /* the time that the timer last saw */
static _Thread_local bool is_timer;

static struct spawned {
	pthread_t thread;
	void *(*run)(void *);
	void *arg;
} threads[MAX_THREADS];
static size_t nthreads;

static pthread_mutex_t sent_lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	Pb__RaftMessage *message;
	bool is_taken;
} sent[MAX_SENT];
static size_t nsent;

static Pb__RaftEntry entries[MAX_ENTRIES], *entry_pointers[MAX_ENTRIES];

/* In place of the C library's. */
int
clock_gettime(clockid_t clock, struct timespec *t)
{
	const int64_t ms = atomic_load(&boot_ms);

	if (clock != CLOCK_BOOTTIME)
		return (int)syscall(SYS_clock_gettime, clock, t);
	*t = clock_mono_time(ms);
	if (is_timer)
		atomic_store(&timer_read_ms, ms);
	return 0;
}

/* consensus_start() spawns the thread that flushes, and then the timer. */
static void *
run_spawned(void *arg)
{
	const struct spawned *s = arg;

	is_timer = s == &threads[1];
	return s->run(s->arg);
}

bool
transport_spawn(void *(*run)(void *), void *arg)
{
	struct spawned *s = &threads[nthreads++];

	assert(nthreads <= MAX_THREADS);
	*s = (struct spawned){.run = run, .arg = arg};
	return pthread_create(&s->thread, NULL, run_spawned, s) == 0;
}

bool
peers_url(struct peers *p, uint64_t id, char url[CONF_TEXT_MAX + 1])
{
	(void)p;
	snprintf(url, CONF_TEXT_MAX + 1, "http://n%d", (int)id);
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

	(void)p;
	survey_pack(&b, &m->base);
	pthread_mutex_lock(&sent_lock);
	assert(id == m->receiver && nsent < MAX_SENT);
	sent[nsent].is_taken = false;
	sent[nsent++].message =
	    pb__raft_message__unpack(NULL, b.n, (uint8_t *)b.p);
	pthread_mutex_unlock(&sent_lock);
	buf_fini(&b);
}

const Pb__RaftMessage *
rig_take(uint64_t receiver, enum raft_message_type type)
{
	const Pb__RaftMessage *m = NULL;
	size_t i;

	pthread_mutex_lock(&sent_lock);
	for (i = 0; i < nsent && m == NULL; i++)
		if (!sent[i].is_taken && sent[i].message->type == type &&
		    sent[i].message->receiver == receiver) {
			sent[i].is_taken = true;
			m = sent[i].message;
		}
	pthread_mutex_unlock(&sent_lock);
	return m;
}

void
rig_drop_sent(void)
{
	pthread_mutex_lock(&sent_lock);
	while (nsent > 0)
		pb__raft_message__free_unpacked(sent[--nsent].message, NULL);
	pthread_mutex_unlock(&sent_lock);
}

void
rig_settle(struct rig *r)
{
	struct consensus *c = r->consensus;

	mutex_lock(&c->mutex);
	while (
	    !c->is_halted && raft_log_flushed(r->log) < raft_log_last(r->log)) {
		mutex_unlock(&c->mutex);
		clock_sleep_ms(1);
		mutex_lock(&c->mutex);
	}
	mutex_unlock(&c->mutex);
	assert_false(consensus_has_failed(c));
}

/* The timer holds the mutex for a whole round, so it sees one time in each. */
void
rig_pass(struct rig *r, int64_t ms)
{
	struct consensus *c = r->consensus;

	mutex_lock(&c->mutex);
	atomic_fetch_add(&boot_ms, ms);
	atomic_store(&timer_read_ms, 0);
	pthread_cond_signal(&c->tick);
	mutex_unlock(&c->mutex);
	while (atomic_load(&timer_read_ms) == 0)
		clock_sleep_ms(1);
	rig_settle(r);
}

static void
stop_consensus(struct rig *r)
{
	struct consensus *c = r->consensus;

	if (c == NULL)
		return;
	consensus_halt(c);
	pthread_cond_signal(&c->unflushed);
	pthread_cond_signal(&c->tick);
	while (nthreads > 0)
		pthread_join(threads[--nthreads].thread, NULL);
	raft_close(&c->raft, NULL);
	free(c);
	r->consensus = NULL;
	rig_drop_sent();
}

static Pb__ClusterMember
describe_member(const char *members, size_t i)
{
	static char listen[] = "h:1";
	Pb__ClusterMember m = PB__CLUSTER_MEMBER__INIT;

	m.id = i + 1;
	m.listen = listen;
	m.is_voter = members[i] == 'v';
	m.may_vote = true;
	return m;
}

void
rig_start(struct rig *r, const char *members)
{
	Pb__ClusterMember all[SURVEY_MAX_MEMBERS], *list[SURVEY_MAX_MEMBERS];
	Pb__Cluster cluster = PB__CLUSTER__INIT;
	const struct consensus_options o = {.conf = &r->conf,
	    .role = r->role,
	    .state = &r->state,
	    .log = r->log,
	    .cluster = &cluster,
	    .applied = {RIG_APPLIED, 1}};
	size_t i;

	stop_consensus(r);
	role_reset(r->role, true);
	for (i = 0; members[i] != '\0'; i++) {
		all[i] = describe_member(members, i);
		list[i] = &all[i];
	}
	cluster.members = list;
	cluster.n_members = i;
	cluster.members_index = RIG_MEMBERS_INDEX;
	assert_int_equal(consensus_start(&r->consensus, &o), ERR_OK);
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.serves = true});
	rig_pass(r, 0);
}

Pb__RaftMessage
rig_message(enum raft_message_type type, uint64_t sender, uint64_t term)
{
	Pb__RaftMessage m = PB__RAFT_MESSAGE__INIT;

	m.cluster = CLUSTER;
	m.sender = sender;
	m.receiver = RIG_SELF;
	m.type = type;
	m.term = term;
	m.log_index = m.commit = RIG_APPLIED;
	m.log_term = 1;
	m.sent_ms = clock_boot_ms();
	m.timeout_ms = RIG_TIMEOUT_MS;
	return m;
}

void
rig_add_writes(Pb__RaftMessage *m, const char *terms)
{
	static uint8_t data[] = {CONSENSUS_FIRST_PART | CONSENSUS_LAST_PART};
	size_t i;

	for (i = 0; terms[i] != '\0'; i++) {
		assert(i < MAX_ENTRIES);
		pb__raft_entry__init(entry_pointers[i] = &entries[i]);
		entries[i].term = (uint64_t)(terms[i] - '0');
		entries[i].type = RAFT_COMMAND;
		entries[i].data = (ProtobufCBinaryData){sizeof(data), data};
	}
	m->entries = entry_pointers;
	m->n_entries = i;
}

void
rig_add_members(Pb__RaftMessage *m, const char *members)
{
	static uint8_t data[1024];
	struct raft_configuration all;
	Pb__ClusterMember member;
	struct raft_buffer raw;
	size_t i;

	raft_configuration_init(&all);
	for (i = 0; members[i] != '\0'; i++) {
		member = describe_member(members, i);
		raft_members_add(&all, &member);
	}
	assert_int_equal(raft_configuration_encode(&all, &raw), 0);
	assert(raw.len <= sizeof(data));
	rig_add_writes(m, "1");
	entries[0].term = m->term;
	entries[0].type = RAFT_CHANGE;
	entries[0].data =
	    (ProtobufCBinaryData){raw.len, memcpy(data, raw.base, raw.len)};
	raft_free(raw.base);
	raft_configuration_close(&all);
}

/* So that what libraft leaves uninitialized is not zero by luck. */
static __attribute__((noinline)) void
soil_stack(void)
{
	volatile unsigned char stack[16384];
	size_t i;

	for (i = 0; i < sizeof(stack); i++)
		stack[i] = 0x7f;
}

bool
rig_receive(struct rig *r, const Pb__RaftMessage *m)
{
	struct buf b = {0};
	bool is_valid;

	survey_pack(&b, &m->base);
	soil_stack();
	is_valid = consensus_receive(r->consensus, buf_slice(&b));
	buf_fini(&b);
	rig_settle(r);
	return is_valid;
}

void
rig_elect(struct rig *r)
{
	Pb__RaftMessage vote = rig_message(
	    RAFT_REQUEST_VOTE_RESULT, 2, consensus_look(r->consensus).term + 1);

	rig_pass(r, 2 * RIG_TIMEOUT_MS);
	vote.is_granted = vote.is_pre_vote = true;
	assert_true(rig_receive(r, &vote));
	vote.is_pre_vote = false;
	assert_true(rig_receive(r, &vote));
	assert_true(consensus_leads(r->consensus));
}

int
rig_setup(void **state)
{
	static char listen[] = "h:1", url[] = "http://n1";
	struct rig *r = xcalloc(1, sizeof(*r));

	log_init("test", LOG_LEVEL_ERROR);
	alarm(TIME_LIMIT);
	atomic_store(&boot_ms, 1000000);
	fixture_make_dir(&r->f);
	r->cluster =
	    (struct conf_cluster){.nodes = {{.listen = listen, .url = url}},
		.nnodes = 1,
		.heartbeat_ms = 4 * RIG_BEAT_MS,
		.log_keep_mb = 1};
	r->conf = (struct conf){
	    .data = r->f.dir, .durability = CONF_DISK, .cluster = &r->cluster};
	snprintf(r->folder, sizeof(r->folder), "%s/" RAFT_LOG_FOLDER, r->f.dir);
	assert_int_equal(role_open(&r->role, r->f.dir), ERR_OK);
	assert_int_equal(node_state_open(&r->state, r->folder), ERR_OK);
	assert_int_equal(
	    raft_log_create(&r->log, r->folder, RIG_APPLIED + 1), ERR_OK);
	r->state.id = RIG_SELF;
	r->state.cluster = CLUSTER;
	r->state.term = 1;
	*state = r;
	return 0;
}

int
rig_teardown(void **state)
{
	struct rig *r = *state;

	stop_consensus(r);
	raft_log_close(&r->log);
	node_state_close(&r->state);
	role_close(&r->role);
	fixture_remove_dir(&r->f);
	free(r);
	return 0;
}
