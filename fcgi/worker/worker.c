#include "config.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "fcgi/auth/auth.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/http/caching.h"
#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/limits/open_files.h"
#include "fcgi/server/limits/output_budget.h"
#include "fcgi/server/limits/queue.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/members.h"
#include "fcgi/service/pending_write.h"
#include "fcgi/service/stats/statistics.h"
#include "fcgi/worker/otlp/exporter.h"
#include "fcgi/worker/route.h"
#include "fcgi/worker/thread_pool.h"
#include "fcgi/worker/worker.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/systemd.h"
#include "lib/thread.h"
#include "store/accounts/own_event.h"
#include "store/accounts/users.h"
#include "store/bdb/tables/counters.h"
#include "store/events/name.h"
#include "store/process/consumer_locks.h"
#include "store/process/read_only.h"
#include "store/process/stats/clients.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/write/append.h"

#define BOOTSTRAP_AGAIN_MS 200

/* How often the main thread looks whether all turns are kept. */
#define LOOK_MS      5 /* while requests wait */
#define LOOK_IDLY_MS 20

/* For the stream of statistics. */
#define POLL_MS  200                    /* whether the server stops */
#define MAX_HOST 200                    /* bytes of it in the stream's name */
#define METADATA "{\"$maxAge\":864000}" /* 10 days, as in KurrentDB */

#define GIVE_BACK_SOON_MS 1000 /* memory, after large requests */

/*
 * Threads that run long polls, and as many for live feeds and for long reads,
 * so that many due at once do not take the threads of those that come fresh:
 * one for so many serving ones.
 */
#define SERVING_PER_RUNNER 8
#define MAX_RUNNERS        4

/* The same for duplex calls, whose threads also wait for the disk. */
#define SERVING_PER_TALKER 4

struct worker {
	struct server server;
	struct queue *queue;
	struct thread_pool *pool;
	int64_t gave_back_ms;
};

/* NULL: the variable is not set, or empty. */
static const char *
first_password(const char *variable)
{
	const char *password = getenv(variable);

	return password != NULL && *password != '\0' ? password : NULL;
}

/* Keep it out of core files. */
static void
wipe_variable(const char *variable)
{
	char *value = getenv(variable);

	if (value != NULL)
		explicit_bzero(value, strlen(value));
}

/* What users_begin() has to write waits for a switch; the clients do not. */
static enum err
begin_accounts(struct server *server, const struct users *u)
{
	const enum err e = users_begin(u);

	if (e != ERR_READ_ONLY)
		return e;
	atomic_store(&server->has_accounts, true);
	while (!atomic_load(&server->stopping) &&
	       read_only_check(server->store) == ERR_READ_ONLY)
		clock_sleep_ms(POLL_MS);
	return e;
}

static void
bootstrap(struct server *server)
{
	const struct users u = {.store = server->store,
	    .cost = server->conf->password_cost,
	    .as_kurrentdb = server->conf->kurrentdb_accounts,
	    .admin_password = first_password(CONF_ADMIN_PASSWORD),
	    .ops_password = first_password(CONF_OPS_PASSWORD)};
	enum err e;

	while (!atomic_load(&server->stopping)) {
		e = begin_accounts(server, &u);
		if (e == ERR_OK) {
			atomic_store(&server->has_accounts, true);
			if (server->conf->sign_in == CONF_SIGN_IN_OFF)
				log_warn("users",
				    "INSECURE: sign_in is off, so "
				    "every client has all rights");
			else if (server->conf->passwords)
				users_warn_of_default(server->store);
			break;
		}
		if (e != ERR_UNAVAILABLE && e != ERR_READ_ONLY)
			log_error("users", "creating the default accounts: %s",
			    err_text(e));
		clock_sleep_ms(BOOTSTRAP_AGAIN_MS);
	}
	wipe_variable(CONF_ADMIN_PASSWORD);
	wipe_variable(CONF_OPS_PASSWORD);
}

/* Metadata that the stream already has stays. */
static enum err
write_stats_metadata(struct store *st, struct slice stream)
{
	char name[STREAM_MAX_META_NAME];
	const struct own_event ev = {.stream = name_meta(name, stream),
	    .expected = EXPECT_NO_STREAM,
	    .type = "$metadata",
	    .data = slice_str(METADATA),
	    .is_json = true};
	enum err e = own_event_write(st, &ev);

	return e == ERR_WRONG_VERSION ? ERR_OK : e;
}

static enum err
write_sample(struct server *server, struct slice stream)
{
	struct own_event ev = {.stream = stream,
	    .expected = EXPECT_ANY,
	    .type = "$statsCollected",
	    .is_json = true};
	const struct statistic *each;
	struct statistics s;
	struct buf json = {0};
	enum err e;

	statistics_read(&s, server);
	buf_add_char(&json, '{');
	for (each = s.all; each < s.all + s.n; each++)
		buf_printf(&json,
		    each->is_text ? "%s\"%s\":\"%s\"" : "%s\"%s\":%s",
		    each > s.all ? "," : "", each->key, each->value);
	buf_add_char(&json, '}');
	ev.data = buf_slice(&json);
	e = buf_failed(&json) ? ERR_NO_MEMORY
			      : own_event_write(server->store, &ev);
	buf_fini(&json);
	return e;
}

/* During a move, an event would take the position of one that is to come. */
static enum err
write_unless_moving(struct server *server, bool *has_metadata)
{
	const struct host_port at =
	    host_port_of_url(slice_str(server->conf->url));
	char name[sizeof("$stats-:") + MAX_HOST + BUF_INT_SIZE];
	struct counters now;
	enum err e = transaction_read(server->store, tbl_counters_read, &now);

	if (e != ERR_OK || now.floor != 0)
		return e;
	snprintf(name, sizeof(name), "$stats-%.*s:%d",
	    (int)MIN(at.host.n, MAX_HOST), at.host.p, (int)at.port);
	if (!*has_metadata && (e = write_stats_metadata(
				   server->store, slice_str(name))) != ERR_OK)
		return e;
	*has_metadata = true;
	return write_sample(server, slice_str(name));
}

/*
 * Append the node's statistics to $stats-HOST:PORT every stats_stream_seconds,
 * until the server stops.  Only the worker that has locked stats.lock does so.
 */
static void
run_stats_stream(struct server *server)
{
	const int64_t period_ms =
	    server->conf->stats_stream_seconds * INT64_C(1000);
	int64_t due_ms = clock_mono_ms() + period_ms;
	enum err e, last = ERR_OK;
	bool has_metadata = false;
	int lock;

	if (period_ms == 0)
		return;
	if ((lock = files_open(server->conf->data, DATA_STATS_LOCK)) < 0) {
		log_error("stats", "opening stats.lock: %s", strerror(errno));
		return;
	}
	for (; !atomic_load(&server->stopping); clock_sleep_ms(POLL_MS)) {
		if (clock_mono_ms() < due_ms ||
		    flock(lock, LOCK_EX | LOCK_NB) != 0)
			continue;
		due_ms = clock_mono_ms() + period_ms;
		e = write_unless_moving(server, &has_metadata);
		if (e != ERR_OK && e != ERR_READ_ONLY && e != last)
			log_warn(
			    "stats", "writing statistics: %s", err_text(e));
		last = e;
	}
	close(lock);
}

static void *
write_own_events(void *server)
{
	bootstrap(server);
	run_stats_stream(server);
	return NULL;
}

static void
give_back_memory(struct worker *w)
{
	const int64_t now = clock_mono_ms();
	const int64_t period_ms = atomic_load(&w->server.has_freed_much)
				      ? GIVE_BACK_SOON_MS
				      : ALLOC_GIVE_BACK_MS;

	if (now - w->gave_back_ms < period_ms)
		return;
	atomic_store(&w->server.has_freed_much, false);
	w->gave_back_ms = now;
	alloc_give_back();
}

static void
await_signal(struct worker *w)
{
	struct timespec nap = {0, LOOK_IDLY_MS * 1000000L};
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	while (sigtimedwait(&stop, NULL, &nap) < 0) {
		nap.tv_nsec =
		    (thread_pool_check(w->pool) ? LOOK_MS : LOOK_IDLY_MS) *
		    1000000L;
		refusals_settle(w->server.refusals);
		give_back_memory(w);
	}
}

/* Returns the limit that is then in force. */
static uint64_t
raise_file_limit(void)
{
	struct rlimit files;
	rlim_t before;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return RLIM_INFINITY;
	before = files.rlim_cur;
	files.rlim_cur = files.rlim_max;
	return setrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : before;
}

static unsigned int
count_runners(unsigned int threads)
{
	unsigned int n =
	    (threads + SERVING_PER_RUNNER - 1) / SERVING_PER_RUNNER;

	return n < MAX_RUNNERS ? n : MAX_RUNNERS;
}

/*
 * Serve a request that has waited again from its start, with all checks.  One
 * that owes answers gives them first; it checks rights for each new append.
 */
static void
run_again(struct request *r)
{
	bool goes_on = r->wait.owes_answers || duplex_must_report_stop(r);
	enum err e =
	    goes_on ? ERR_OK : store_await(r->server->store, r->wait.patience);
	struct route to = route_begin(r);

	if (goes_on)
		to.call->handle(r);
	else if (e == ERR_OK)
		route_request(r, &to);
	else
		fail_with(r, e);
	if (r->state == REQUEST_RUNNING)
		route_end(r);
}

static void
answer_write(struct request *r)
{
	request_resume(r);
	thread_pool_set_request(r);
	pending_reply(r);
	route_end(r);
}

static enum err
make_suspension(struct server *server)
{
	const struct open_files *files = &server->files;
	struct suspension_rules rules[WAIT_KINDS] = {
	    [WAIT_POLL] = {.run = run_again,
		.threads = count_runners(server->conf->threads),
		.gauge = TALLY_WAITING},
	    [WAIT_LIVE] = {.run = run_again,
		.threads = count_runners(server->conf->threads),
		.gauge = TALLY_GAUGES},
	    [WAIT_READ] = {.run = run_again,
		.threads = count_runners(server->conf->threads),
		.gauge = TALLY_GAUGES},
	    [WAIT_DUPLEX] = {.run = run_again,
		.threads = 1 + server->conf->threads / SERVING_PER_TALKER,
		.gauge = TALLY_GAUGES},
	    [WAIT_APPEND] = {.run = answer_write,
		.threads = 1,
		.spares = files->slots[WAIT_APPEND].granted,
		.gauge = TALLY_GAUGES},
	    [WAIT_RETRY] = {.run = answer_write,
		.threads = count_runners(server->conf->threads),
		.gauge = TALLY_GAUGES},
	};
	enum wait_kind k;

	for (k = 0; k < WAIT_KINDS; k++) {
		rules[k].slots = files->slots[k].granted;
		rules[k].reserve = files->reserves[k].granted;
	}
	return suspension_new(&server->suspension, server, rules);
}

/*
 * Make the slots for what has no thread: connections between their requests,
 * requests that wait for a thread, and those that are suspended.  Each has an
 * open file.  ERR_IO: the log says why; some may be there.
 */
static enum err
make_places(struct server *server, struct queue **queue, int listen_fd)
{
	struct open_files *files = &server->files;
	enum err e;

	open_files_init(files, server->conf, raise_file_limit());
	*queue = queue_new(files->queued.granted);
	e = connections_new(
	    &server->connections, listen_fd, files->idle.granted);
	return e == ERR_OK ? make_suspension(server) : e;
}

/* When the last request has been accepted: have all that wait answered. */
static void
free_places(struct server *server, struct queue **queue)
{
	suspension_free(&server->suspension);
	connections_free(&server->connections);
	queue_free(queue);
}

/* Serve until a signal comes and all that has begun is answered. */
static enum err
serve_until_signal(struct worker *w, int listen_fd)
{
	enum err e = make_places(&w->server, &w->queue, listen_fd);

	if (e == ERR_OK)
		e = thread_pool_new(&w->pool, &w->server, w->queue);
	if (e == ERR_OK) {
		log_info("worker", "serving with %u threads",
		    w->server.conf->threads);
		systemd_notify("READY=1");
		await_signal(w);
	}
	atomic_store(&w->server.stopping, true);
	thread_pool_free(&w->pool);
	free_places(&w->server, &w->queue);
	return e;
}

/* Serve, while a thread writes a new store's accounts, and then statistics. */
static enum err
run_threads(struct worker *w, int listen_fd)
{
	struct audit_writer *audit;
	pthread_t accounts;
	enum err e;
	int r = thread_create(
	    &accounts, "own-events", write_own_events, &w->server);

	if (r != 0) {
		log_error("worker", "starting a thread: %s", strerror(r));
		return ERR_IO;
	}
	w->server.tokens = tokens_new(w->server.conf);
	audit = audit_writer_start(&w->server);
	w->server.otlp = otlp_exporter_start(&w->server);
	e = serve_until_signal(w, listen_fd);
	otlp_exporter_stop(&w->server.otlp);
	audit_writer_stop(&audit);
	tokens_free(&w->server.tokens);
	pthread_join(accounts, NULL);
	return e;
}

/* A worker does its work without them, too. */
static void
open_clients(struct server *server)
{
	enum err e = clients_open(&server->clients, server->conf->data);

	if (e != ERR_OK)
		log_warn("worker", "the list of clients is disabled: %s",
		    e == ERR_IO ? strerror(errno)
				: "there are too many workers");
}

enum err
worker_run(const struct conf *conf, int listen_fd)
{
	struct worker w = {
	    .server = {.conf = conf,
		.started = clock_now_ticks(),
		.listen_fd = listen_fd,
		.reset_right = reset_link_join_as_worker(conf->data),
		.writes = pending_writes_new()}};
	struct store_options o = {.program = "rill.fcgi",
	    .conf = conf,
	    .patience_ms = THREAD_POOL_TIMEOUT_MS,
	    .write_timeout_ms =
		conf->cluster != NULL ? conf->cluster->write_timeout_ms : 0,
	    .last_word = thread_pool_fail_and_exit,
	    .give_up = pending_writes_give_up,
	    .arg = w.server.writes};
	enum err e;

	caching_init(conf->data);
	if ((e = store_open(&w.server.store, &o)) != ERR_OK) {
		pending_writes_free(&w.server.writes);
		return e;
	}
	/*
	 * Ids of requests begin at another number in each process, and after
	 * each start.
	 */
	w.server.next_id =
	    (uint64_t)clock_now_ticks() << 16 | (uint64_t)getpid();
	open_clients(&w.server);
	if ((w.server.consumer_locks = consumer_locks_open(conf->data)) < 0)
		log_error(
		    "worker", "consumers cannot connect: %s", strerror(errno));
	w.server.auth = auth_new(conf);
	w.server.front_trust = front_trust_new(conf);
	w.server.refusals = refusals_new();
	w.server.responses = response_cache_new();
	w.server.output_budget = output_budget_new(
	    (size_t)conf->max_unsent_mb << 20, store_wakeup(w.server.store));
	e = run_threads(&w, listen_fd);
	output_budget_free(&w.server.output_budget);
	store_close(&w.server.store);
	pending_writes_free(&w.server.writes);
	clients_close(&w.server.clients);
	if (w.server.consumer_locks >= 0)
		close(w.server.consumer_locks);
	auth_free(&w.server.auth);
	free(w.server.front_trust);
	refusals_free(&w.server.refusals);
	response_cache_free(&w.server.responses);
	log_info("worker", "stopped");
	return e;
}
