#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/net/unix_socket.h"
#include "store/bdb/tables/counters.h"
#include "store/process/custody.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "tests/unit/fixtures/agent.h"

#define WRITERS      4
#define ROUNDS       3
#define IMPATIENT_MS 100
#define LOST_MS      150 /* as in store.c */

/*
 * What is kept of an environment that was abandoned is left to the library,
 * see env_abandon().
 */
const char *__lsan_default_suppressions(void);

const char *
__lsan_default_suppressions(void)
{
	return "leak:env_open\nleak:libdb-5.3\n";
}

static void
work_waits_for_an_agent_to_come(void **state)
{
	struct node *n = *state;

	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_false(store_is_open(n->f.store));
	node_start_agent(n);
	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome, ERR_OK);
	assert_true(store_is_open(n->f.store));
	assert_string_equal(fixture_ids(&n->f, "s"), "abc");
}

static void
patience_ends_without_an_agent(void **state)
{
	struct node *n = *state;
	struct page *pg = page_new();
	struct stream_range all = {0, 10};

	node_open_store(n, IMPATIENT_MS);
	assert_int_equal(fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome,
	    ERR_UNAVAILABLE);
	assert_int_equal(fixture_read(&n->f, "s", all, pg), ERR_UNAVAILABLE);
	page_free(&pg);
}

static enum err
touch_counters(struct txn *tx, void *unused)
{
	struct counters c;
	const enum err e = tbl_counters_get_for_update(tx, &c);

	(void)unused;
	return e == ERR_OK ? tbl_counters_put(tx, &c) : e;
}

static void *
detach_store(void *store)
{
	store_detach(store);
	return NULL;
}

static void
a_commit_keeps_the_store_open_until_its_flush(void **state)
{
	struct store *st = ((struct node *)*state)->f.store;
	const int64_t deadline = clock_mono_ms() + FIXTURE_PATIENCE_MS;
	struct env *unflushed = NULL;
	pthread_t closer;

	assert_int_equal(
	    transaction_commit(st, touch_counters, NULL, &unflushed), ERR_OK);
	assert_non_null(unflushed);
	assert_int_equal(pthread_create(&closer, NULL, detach_store, st), 0);
	while (store_is_open(st) && clock_mono_ms() < deadline)
		clock_sleep_ms(1);
	clock_sleep_ms(IMPATIENT_MS); /* for it to close, if it did not wait */
	assert_int_equal(pthread_tryjoin_np(closer, NULL), EBUSY);
	assert_int_equal(transaction_flush(st, unflushed), ERR_OK);
	assert_int_equal(pthread_join(closer, NULL), 0);
}

/* As if the writer still waited for the disk. */
static void
what_may_be_lost_is_not_shown(void **state)
{
	struct node *n = *state;
	struct role *role = NULL;
	struct page *pg = page_new();
	struct stream_range all = {0, 10};

	node_start_agent(n);
	node_open_store(n, IMPATIENT_MS);
	while (fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome != ERR_OK)
		continue;
	role = store_role(n->f.store);
	role_reset(role, false);
	role_assume(role, ROLE_MASTER, "http://a:2113");
	role_set_lease(role, ROLE_FOR_EVER);
	role_raise_acked(role, 2);
	assert_int_equal(fixture_read(&n->f, "s", all, pg), ERR_UNAVAILABLE);
	all.to = 1;
	page_reset(pg);
	assert_int_equal(fixture_read(&n->f, "s", all, pg), ERR_OK);
	all.to = 10;
	page_reset(pg);
	role_raise_acked(role, 3);
	assert_int_equal(fixture_read(&n->f, "s", all, pg), ERR_OK);
	assert_int_equal(page_count(pg), 3);
	page_free(&pg);
}

static void
patience_ends_when_the_agent_has_stopped(void **state)
{
	struct node *n = *state;

	node_start_agent(n);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome, ERR_OK);
	store_close(&n->f.store);
	node_open_store(n, IMPATIENT_MS);
	node_stop_agent(n);
	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "d").outcome, ERR_UNAVAILABLE);
	assert_false(store_is_open(n->f.store));
}

static void
a_stopped_agent_leaves_everything_to_the_next(void **state)
{
	struct node *n = *state;

	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome, ERR_OK);
	node_stop_agent(n);
	node_start_agent(n);
	assert_string_equal(fixture_ids(&n->f, "s"), "abc");
	assert_int_equal(fixture_post(&n->f, "s", 2, "d").outcome, ERR_OK);
	assert_int_equal(fixture_faults(&n->f), 0);
}

/* A thread that writes numbered events, or reads, until it is told to stop. */
struct scribe {
	struct fixture *f;
	enum err (*step)(struct scribe *);
	pthread_t thread;
	char stream[16];
	atomic_uint written; /* acknowledged */
	atomic_bool stop;
	enum err failure;
	int64_t wrong; /* answers that may not be */
};

/*
 * A process with some of them, in memory that it shares with the test: an
 * agent that recovers ends the processes that hang in the library on what
 * another one left locked, or that are too slow to leave.
 */
struct crew {
	struct node *node;
	struct scribe scribes[WRITERS];
};

static struct guid
numbered_id(uint32_t number)
{
	struct guid id = {{0}};

	memcpy(id.b, &number, sizeof(number));
	id.b[15] = 1;
	return id;
}

static enum err
write_number(struct scribe *s, uint32_t number, struct append *a)
{
	struct event ev = {.id = numbered_id(number),
	    .type = slice_str("n"),
	    .data = slice(&number, sizeof(number))};
	struct new_event ne;
	enum err e;

	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	*a = (struct append){.stream = slice_str(s->stream),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1};
	e = submit_change(s->f->store, &(struct change){.appends = a});
	new_event_fini(&ne);
	return e;
}

/*
 * A process that is slow to leave after the agent's death counts as hung, and
 * refuses work until it has left.  On a busy machine any process can be that
 * slow, but never within LOST_MS of the start of a call that succeeded.
 */
static void *
repeat_step(void *scribe)
{
	struct scribe *s = scribe;
	int64_t served_ms = clock_mono_ms(), began_ms;
	enum err e;

	while (!atomic_load(&s->stop) && s->failure == ERR_OK) {
		began_ms = clock_mono_ms();
		if ((e = s->step(s)) == ERR_OK) {
			served_ms = began_ms;
			atomic_fetch_add(&s->written, 1);
		} else if (e == ERR_UNAVAILABLE &&
			   clock_mono_ms() - served_ms >= LOST_MS) {
			clock_sleep_ms(1);
		} else {
			s->failure = e;
		}
	}
	return NULL;
}

static enum err
write_next(struct scribe *s)
{
	const uint32_t number = atomic_load(&s->written);
	struct append a;
	const enum err e = write_number(s, number, &a);

	s->wrong += e == ERR_OK && a.first != number;
	return e;
}

static int
run_crew(struct child *self, void *arg)
{
	struct crew *c = arg;
	int i, status = 0;

	(void)self;
	node_open_store(c->node, FIXTURE_PATIENCE_MS);
	for (i = 0; i < WRITERS; i++)
		pthread_create(
		    &c->scribes[i].thread, NULL, repeat_step, &c->scribes[i]);
	for (i = 0; i < WRITERS; i++) {
		pthread_join(c->scribes[i].thread, NULL);
		if (c->scribes[i].failure == ERR_OK)
			continue;
		fprintf(stderr, "# thread %d failed: %s\n", i,
		    err_text(c->scribes[i].failure));
		status = 1;
	}
	store_close(&c->node->f.store);
	return status;
}

static struct crew *
start_crew(struct node *n, enum err (*step)(struct scribe *))
{
	struct crew *c = mmap(NULL, sizeof(*c), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int i;

	assert_true(c != MAP_FAILED);
	*c = (struct crew){.node = n};
	for (i = 0; i < WRITERS; i++) {
		c->scribes[i].f = &n->f;
		c->scribes[i].step = step;
		snprintf(c->scribes[i].stream, sizeof(c->scribes[i].stream),
		    "sc%d", i);
	}
	n->other = child_start(run_crew, c);
	return c;
}

/* Ended by the agent, or by itself. */
static bool
ended_as_hung(int status)
{
	return status == -SIGKILL || status == EX_TEMPFAIL;
}

/* What has ended as hung begins anew. */
static void
keep_crew(struct crew *c)
{
	if (!child_has_ended(&c->node->other))
		return;
	assert_true(ended_as_hung(child_end(&c->node->other)));
	c->node->other = child_start(run_crew, c);
}

/* Until each of them has done some more. */
static void
await_progress(struct crew *c)
{
	unsigned int i, before;

	for (i = 0; i < WRITERS; i++) {
		before = atomic_load(&c->scribes[i].written);
		while (atomic_load(&c->scribes[i].written) < before + 10) {
			assert_int_equal(c->scribes[i].failure, ERR_OK);
			clock_sleep_ms(1);
			keep_crew(c);
		}
	}
}

static void
stop_crew(struct crew *c)
{
	int i, status;

	for (i = 0; i < WRITERS; i++)
		atomic_store(&c->scribes[i].stop, true);
	status = child_end(&c->node->other);
	assert_true(status == 0 || ended_as_hung(status));
	for (i = 0; i < WRITERS; i++)
		assert_int_equal(c->scribes[i].wrong, 0);
}

/* All it wrote is there, once and in order, and nothing else. */
static void
expect_numbers(struct fixture *f, struct scribe *s)
{
	uint32_t written = atomic_load(&s->written), number = 0, found;
	struct page *pg = page_new();
	size_t i;

	while (number < written) {
		struct stream_range range = {number, number + 999};

		assert_int_equal(fixture_read(f, s->stream, range, pg), ERR_OK);
		assert_true(page_count(pg) > 0);
		for (i = 0; i < page_count(pg); i++, number++) {
			const struct event *ev = &page_entry(pg, i)->event;

			memcpy(&found, ev->data.p, sizeof(found));
			assert_int_equal(found, number);
			assert_int_equal(ev->number, number);
		}
	}
	assert_int_equal(number, written);
	page_free(&pg);
}

static void
no_acknowledged_event_is_lost_when_the_agent_is_killed(void **state)
{
	struct node *n = *state;
	struct crew *crew = start_crew(n, write_next);
	int i;

	node_start_agent(n);
	for (i = 0; i < ROUNDS; i++) {
		await_progress(crew);
		node_kill_agent(n);
		node_start_agent(n);
	}
	await_progress(crew);
	stop_crew(crew);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	for (i = 0; i < WRITERS; i++)
		expect_numbers(&n->f, &crew->scribes[i]);
	assert_int_equal(fixture_faults(&n->f), 0);
	munmap(crew, sizeof(*crew));
}

static void
no_acknowledged_event_is_lost_when_a_worker_is_killed(void **state)
{
	struct node *n = *state;
	struct crew *crew = start_crew(n, write_next);
	int i;

	node_start_agent(n);
	for (i = 0; i < ROUNDS; i++) {
		await_progress(crew);
		kill(n->other.pid, SIGKILL);
	}
	await_progress(crew);
	stop_crew(crew);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	for (i = 0; i < WRITERS; i++)
		expect_numbers(&n->f, &crew->scribes[i]);
	assert_int_equal(fixture_faults(&n->f), 0);
	munmap(crew, sizeof(*crew));
}

/* Until the agent has the store for itself. */
static void
await_recovery(struct node *n)
{
	struct custody *c;

	assert_int_equal(custody_open(&c, n->f.dir), ERR_OK);
	while (custody_casualties(c) > 0)
		clock_sleep_ms(1);
	custody_close(&c);
}

static void
a_worker_at_rest_survives_the_death_of_another(void **state)
{
	struct node *n = *state;
	struct crew *crew = start_crew(n, write_next);

	node_start_agent(n);
	await_progress(crew);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome, ERR_OK);
	child_kill(&n->other);
	await_recovery(n);
	assert_int_equal(fixture_post(&n->f, "s", 2, "d").outcome, ERR_OK);
	assert_string_equal(fixture_ids(&n->f, "s"), "abcd");
	munmap(crew, sizeof(*crew));
}

static void
nobody_waits_for_a_store_that_a_thread_cannot_leave(void **state)
{
	struct node *n = *state;
	struct env *env;

	node_start_agent(n);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(store_enter(n->f.store,
			     clock_mono_ms() + FIXTURE_PATIENCE_MS, &env),
	    ERR_OK);
	node_kill_agent(n);
	while (store_is_open(n->f.store))
		clock_sleep_ms(1);
	assert_int_equal(
	    store_await(n->f.store, clock_mono_ms() + FIXTURE_PATIENCE_MS),
	    ERR_UNAVAILABLE);
	store_exit(n->f.store, ERR_OK);
}

/* A transaction_f.  A child keeps the lock until it ends. */
static enum err
lock_counters(struct txn *tx, void *child)
{
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	if (e == ERR_OK && child != NULL) {
		child_say(child, 'l');
		child_hear(child);
	}
	return e;
}

static int
hold_lock(struct child *self, void *node)
{
	struct node *n = node;

	node_open_store(n, FIXTURE_PATIENCE_MS);
	child_hear(self); /* the test cannot open the store under the lock */
	return (int)transaction_write(n->f.store, lock_counters, self);
}

static void *
kill_agent_soon(void *node)
{
	clock_sleep_ms(IMPATIENT_MS);
	node_kill_agent(node);
	return NULL;
}

/* If it is not, this process exits, as in the next test. */
static void
a_wait_for_a_lock_is_interrupted_before_a_recovery(void **state)
{
	struct node *n = *state;
	pthread_t killer;

	n->other = child_start(hold_lock, n);
	node_start_agent(n);
	node_open_store(n, IMPATIENT_MS);
	assert_int_equal(
	    store_await(n->f.store, clock_mono_ms() + FIXTURE_PATIENCE_MS),
	    ERR_OK);
	child_say(&n->other, 'g');
	assert_int_equal(child_hear(&n->other), 'l');
	assert_int_equal(pthread_create(&killer, NULL, kill_agent_soon, n), 0);
	assert_int_equal(transaction_write(n->f.store, lock_counters, NULL),
	    ERR_UNAVAILABLE);
	pthread_join(killer, NULL);
}

static void
a_wait_for_the_agent_is_interrupted_before_a_recovery(void **state)
{
	struct node *n = *state;
	struct store *st = n->f.store;
	int silent = unix_socket_listen(n->f.dir, DATA_CLUSTER_SOCKET, 0);
	struct buf reply = {0};
	struct env *env;

	assert_int_equal(store_enter(st, store_deadline(st), &env), ERR_OK);
	node_kill_agent(n);
	assert_int_equal(agent_link_forward(store_agent_link(st),
			     slice_str("request"), &reply),
	    ERR_NOT_ACKED);
	store_exit(st, ERR_OK);
	close(silent);
}

/* Reads what stays the same while the store goes away and comes back. */
static enum err
read_again(struct scribe *s)
{
	struct page *pg = page_new();
	const enum err e =
	    fixture_read(s->f, "s", (struct stream_range){0, 2}, pg);

	s->wrong += e == ERR_OK && page_count(pg) != 3;
	page_free(&pg);
	return e;
}

static void
readers_do_not_notice_that_the_agent_is_killed(void **state)
{
	struct node *n = *state;
	struct crew *crew;
	int i;

	node_start_agent(n);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(
	    fixture_post(&n->f, "s", EXPECT_ANY, "abc").outcome, ERR_OK);
	store_close(&n->f.store);
	crew = start_crew(n, read_again);
	for (i = 0; i < ROUNDS; i++) {
		await_progress(crew);
		node_kill_agent(n);
		node_start_agent(n);
	}
	await_progress(crew);
	stop_crew(crew);
	munmap(crew, sizeof(*crew));
}

/* Of the threads of this process, how many do not sleep. */
static int
count_awake(void)
{
	DIR *tasks = opendir("/proc/self/task");
	struct dirent *entry;
	int awake = 0;

	assert_non_null(tasks);
	while ((entry = readdir(tasks)) != NULL) {
		char *path, line[512] = "";
		const char *state;
		FILE *f;

		path = xasprintf("/proc/self/task/%s/stat", entry->d_name);
		if (entry->d_name[0] != '.' &&
		    (f = fopen(path, "re")) != NULL) {
			if (fgets(line, sizeof(line), f) != NULL &&
			    (state = strrchr(line, ')')) != NULL &&
			    state[2] != 'S')
				awake++;
			fclose(f);
		}
		free(path);
	}
	closedir(tasks);
	return awake;
}

static void *
append_one(void *arg)
{
	struct scribe *s = arg;
	struct append a;

	atomic_store(&s->written, 1);
	s->failure = write_number(s, 0, &a);
	return NULL;
}

/* Start one, until it waits and nobody but this thread does anything. */
static void
queue_one(struct fixture *f, struct scribe *s, char name)
{
	int calm = 0;

	*s = (struct scribe){.f = f, .stream = "queued"};
	s->stream[0] = name;
	assert_int_equal(pthread_create(&s->thread, NULL, append_one, s), 0);
	while (atomic_load(&s->written) == 0)
		clock_sleep_ms(1);
	while (calm < 5) {
		clock_sleep_ms(2);
		calm = count_awake() <= 1 ? calm + 1 : 0;
	}
}

static void
closing_finishes_what_is_queued(void **state)
{
	struct node *n = *state;
	struct scribe scribes[WRITERS];
	int i;

	/* The writer has taken the first; the others wait behind it. */
	node_open_store(n, FIXTURE_PATIENCE_MS);
	for (i = 0; i < WRITERS; i++)
		queue_one(&n->f, &scribes[i], (char)('0' + i));
	node_start_agent(n);
	store_close(&n->f.store);
	for (i = 0; i < WRITERS; i++) {
		assert_int_equal(pthread_join(scribes[i].thread, NULL), 0);
		assert_int_equal(scribes[i].failure, ERR_OK);
	}
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(fixture_end(&n->f), WRITERS);
}

static void
a_store_can_be_opened_again_and_again(void **state)
{
	struct node *n = *state;
	int i;

	node_start_agent(n);
	for (i = 0; i < 5; i++) {
		node_open_store(n, FIXTURE_PATIENCE_MS);
		assert_int_equal(fixture_post(&n->f, "s", i - 1,
				     (char[]){(char)('a' + i), '\0'})
				     .outcome,
		    ERR_OK);
		store_close(&n->f.store);
	}
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_string_equal(fixture_ids(&n->f, "s"), "abcde");
}

static void
a_store_that_was_never_open_can_be_closed(void **state)
{
	struct node *n = *state;

	node_open_store(n, FIXTURE_PATIENCE_MS);
	store_close(&n->f.store);
	assert_null(n->f.store);
	store_close(&n->f.store);
}

static void
a_folder_that_is_not_there_is_refused(void **state)
{
	char dir[] = "/nowhere/at/all";
	struct conf conf = {.data = dir};
	struct store_options o = {.program = "test", .conf = &conf};
	struct store *st = NULL;

	(void)state;
	assert_int_equal(store_open(&st, &o), ERR_IO);
	assert_null(st);
}

#define WITHOUT_AGENT(test) \
	cmocka_unit_test_setup_teardown(test, node_setup, node_teardown)
#define WITH_AGENT(test) \
	cmocka_unit_test_setup_teardown(test, node_setup_open, node_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    WITHOUT_AGENT(work_waits_for_an_agent_to_come),
	    WITHOUT_AGENT(patience_ends_without_an_agent),
	    WITHOUT_AGENT(what_may_be_lost_is_not_shown),
	    WITH_AGENT(a_commit_keeps_the_store_open_until_its_flush),
	    WITHOUT_AGENT(patience_ends_when_the_agent_has_stopped),
	    WITH_AGENT(a_stopped_agent_leaves_everything_to_the_next),
	    WITHOUT_AGENT(
		no_acknowledged_event_is_lost_when_the_agent_is_killed),
	    WITHOUT_AGENT(
		no_acknowledged_event_is_lost_when_a_worker_is_killed),
	    WITHOUT_AGENT(a_worker_at_rest_survives_the_death_of_another),
	    WITHOUT_AGENT(nobody_waits_for_a_store_that_a_thread_cannot_leave),
	    WITHOUT_AGENT(a_wait_for_a_lock_is_interrupted_before_a_recovery),
	    WITH_AGENT(a_wait_for_the_agent_is_interrupted_before_a_recovery),
	    WITHOUT_AGENT(readers_do_not_notice_that_the_agent_is_killed),
	    WITHOUT_AGENT(closing_finishes_what_is_queued),
	    WITHOUT_AGENT(a_store_can_be_opened_again_and_again),
	    WITHOUT_AGENT(a_store_that_was_never_open_can_be_closed),
	    cmocka_unit_test(a_folder_that_is_not_there_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
