#include "config.h"

#include <assert.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/banner.h"
#include "launcher/child.h"
#include "launcher/console.h"
#include "launcher/health.h"
#include "launcher/move/copy.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/reset.h"
#include "launcher/resources.h"
#include "launcher/supervisor.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/memory_limit.h"
#include "lib/spawn.h"
#include "lib/systemd.h"
#include "store/process/custody.h"

#define TICK_MS       100
#define QUICK_TICK_MS 5 /* while starting or stopping */
#define RESET_TICK_MS 1
#define SLOW_START_MS 5000
#define RESTART_MS    2000  /* between two starts of a sidecar */
#define RELOAD_MS     15000 /* for lighttpd to come back with its workers */
#define REMIND_MS     2000  /* between signals to what a child has left */
#define DRAIN_MS      1000  /* for requests, before long polls are ended */

#define OOM_CHECK_MS 500

/* With less memory, the projector starts a process only when it needs one. */
#define SPARE_ENGINE_BYTES (256 << 20)

#define AGENT_SHUT_DOWN 3 /* its exit status after /admin/shutdown */

#define END ((const char *)NULL) /* for child_add() */

enum {
	GATEWAY,
	LIGHTTPD,
	AGENT,
	PROJECTOR,
	CONNECTOR,
	RILLCTL,
	STAGING_AGENT,
	CHILDREN
};

struct supervisor {
	const struct plan *plan;
	struct parent parent;
	struct reset reset;
	struct child children[CHILDREN];
	struct move_copy *copy; /* NULL unless its programs are being stopped */
	int signals, health[HEALTH_LISTENERS];
	bool is_serving, is_stopping, has_failed;
	struct child_log lighttpd_log, projector_log;
	struct oom_watch oom;
	bool had_workers;
	int64_t reloading_until; /* 0: lighttpd has all its workers */
};

static void
add_options(struct child *c, json_t *options)
{
	void *i;

	for (i = json_object_iter(options); i != NULL;
	     i = json_object_iter_next(options, i))
		child_add(c, json_object_iter_key(i),
		    json_string_value(json_object_iter_value(i)), END);
}

static void
describe_gateway(struct child *c, const struct plan *p)
{
	const struct plan_tcp *tcp = &p->tcp;
	const char *suffix =
	    arena_printf("%s%s", tcp->proxies, tcp->is_plain ? ",tls=off" : "");
	int i;

	child_add(c, p->programs.gateway, "--listen",
	    arena_printf("%s%s", network_join(p->listen, p->port), p->proxies),
	    "--http", p->web_socket, END);
	if (p->gossip_port != 0 && p->gossip_port != p->port)
		child_add(c, "--listen",
		    network_join(p->listen, p->gossip_port), END);
	/* By default it is optional: two nodes may both have found it free. */
	if (tcp->address == NULL)
		child_add(c, "--tcp", "off", END);
	else if (*tcp->option != '\0' || *suffix != '\0')
		child_add(c, "--tcp",
		    arena_printf(
			"%s%s", network_join(tcp->address, tcp->port), suffix),
		    END);
	child_add(c, "--config", p->config, END);
	if (p->is_insecure)
		child_add(c, "--insecure", END);
	add_options(c, p->gateway_options);
	c->sockets = p->listeners;
	c->nsockets = p->nlisteners;
	child_add(c, "--workers", END);
	for (i = 0; i < p->workers; i++)
		child_add(c, arena_printf("%s-%d", p->worker_socket, i), END);
}

static void
describe_projector(struct child *c, const struct plan *p)
{
	int fd;

	if (!p->wants_projector || p->programs.projector == NULL)
		return;
	if (p->programs.nodejs == NULL) {
		console_print(
		    "JavaScript projections need Node.js; to run them, "
		    "install nodejs and restart");
		return;
	}
	if (strchr(p->programs.projector, '\\') != NULL) {
		console_warn(
		    "JavaScript projections cannot run: Node.js refuses the "
		    "backslash in %s; move Rill to a path without one",
		    p->programs.projector);
		return;
	}
	child_add(c, p->programs.nodejs, END);
	if (p->has_few_tasks) {
		child_add(c, "--v8-pool-size=1", END);
		setenv("UV_THREADPOOL_SIZE", "1", 1);
	}
	/* Not the setting url: a public address may be unreachable here. */
	child_add(c, p->programs.projector, "--log-format", "json", "--config",
	    p->config, "--url", plan_url(p, p->local, p->port), END);
	if (p->has_few_tasks || memory_limit() < SPARE_ENGINE_BYTES)
		child_add(c, "--no-spare", END);
	if (plan_can_reset(p))
		child_add(c, "--dormant", RESET_PROJECTOR_WOKE, END);
	add_options(c, p->projector_options);
	/* Requests wait until the projector's socket replaces this file. */
	if ((fd = files_open(p->store_sockets, DATA_PROJECTOR_SOCKET)) >= 0)
		close(fd);
}

static void
describe_connector(struct child *c, const struct plan *p)
{
	if (p->wants_connector)
		child_add(c, p->programs.connector, "--config", p->config,
		    "--url", plan_url(p, p->local, p->port), END);
}

/* In an orderly stop, lighttpd would remove the successor's sockets. */
static void
kill_children(void *supervisor)
{
	struct supervisor *s = supervisor;
	const struct child *c;

	for (c = s->children; c < s->children + CHILDREN; c++)
		child_kill(c);
}

static void
take_over_signals(struct supervisor *s)
{
	static const int handled[] = {SIGTERM, SIGINT, SIGHUP, SIGCHLD};
	sigset_t set;
	size_t i;

	sigemptyset(&set);
	for (i = 0; i < ARRAY_SIZE(handled); i++)
		sigaddset(&set, handled[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	/* Under nohup(1), SIGHUP stays ignored. */
	for (i = 0; i < ARRAY_SIZE(handled); i++)
		if (signal(handled[i], SIG_DFL) == SIG_IGN &&
		    handled[i] == SIGHUP)
			sigdelset(&set, SIGHUP);
	if ((s->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK)) < 0)
		console_die("cannot receive signals: %m");
	prctl(PR_SET_CHILD_SUBREAPER, 1);
}

static void
relay_logs(struct supervisor *s)
{
	child_log_open(&s->lighttpd_log);
	child_log_open(&s->projector_log);
	s->children[LIGHTTPD].log = s->lighttpd_log.input;
	s->children[PROJECTOR].errors = s->projector_log.input;
}

static void
reap_children(struct supervisor *s)
{
	struct child *c;
	pid_t pid;
	int status;

	resources_report_kills(&s->oom);
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		for (c = s->children; c < s->children + CHILDREN; c++)
			if (c->is_running && c->pid == pid) {
				c->is_running = false;
				c->status = status;
			}
}

/* To KurrentDB, SIGHUP means reload; in a terminal, that the window is gone. */
static bool
reloads_on_hangup(const struct plan *p)
{
	return (p->as_kurrentdb || plan_has_tls(p)) &&
	       (getpid() == 1 || !p->is_in_terminal);
}

/* Sleep for at most ms, and handle what has happened. */
static void
await_events(struct supervisor *s, int ms)
{
	struct pollfd fds[HEALTH_LISTENERS + 5] = {
	    [HEALTH_LISTENERS] = {.fd = s->signals, .events = POLLIN},
	    {.fd = s->lighttpd_log.output, .events = POLLIN},
	    {.fd = s->projector_log.output, .events = POLLIN},
	    {.fd = s->reset.listener, .events = POLLIN},
	    {.fd = s->is_stopping ? -1 : s->parent.pidfd, .events = POLLIN}};
	struct signalfd_siginfo info;
	int i;

	for (i = 0; i < HEALTH_LISTENERS; i++)
		fds[i] = (struct pollfd){.fd = s->health[i], .events = POLLIN};
	poll(fds, ARRAY_SIZE(fds),
	    s->reset.step == RESET_IDLE ? ms : RESET_TICK_MS);
	lease_check();
	if (!s->is_stopping && parent_has_ended(&s->parent)) {
		console_print("process %d has ended; stopping", s->parent.pid);
		s->is_stopping = true;
	}
	child_log_drain(&s->lighttpd_log, &s->children[LIGHTTPD]);
	child_log_drain(&s->projector_log, &s->children[PROJECTOR]);
	if (clock_mono_ms() - s->oom.checked_ms >= OOM_CHECK_MS)
		resources_report_kills(&s->oom);
	for (i = 0; i < HEALTH_LISTENERS; i++)
		if (fds[i].revents != 0)
			health_reply(s->health[i], s->plan->web_socket);
	while (read(s->signals, &info, sizeof(info)) == sizeof(info))
		if (info.ssi_signo == SIGCHLD)
			reap_children(s);
		else if (info.ssi_signo != SIGHUP ||
			 !reloads_on_hangup(s->plan))
			s->is_stopping = true;
		else if (s->is_serving && plan_has_tls(s->plan))
			child_signal(&s->children[GATEWAY], SIGHUP);
	if (!reset_advance(&s->reset))
		s->has_failed = true;
}

/* One that the node cannot do without and that has exited, or NULL. */
static const struct child *
find_dead(const struct supervisor *s)
{
	const struct child *c;

	for (c = s->children; c < s->children + PROJECTOR; c++)
		if (c->started_ms != 0 && !c->is_running)
			return c;
	return NULL;
}

static bool
keeps_running(const struct supervisor *s)
{
	return !s->is_stopping && !s->has_failed && find_dead(s) == NULL;
}

static bool
has_orphaned_worker(pid_t lighttpd)
{
	pid_t pids[CHILD_LIST_MAX];
	int n = child_list(getpid(), pids);

	while (n-- > 0)
		if (pids[n] != lighttpd && getpgid(pids[n]) == lighttpd)
			return true;
	return false;
}

/*
 * lighttpd replaces a killed rill-tether only if nobody listens on its socket,
 * and the worker does until it has exited.  After that it takes SIGUSR1, which
 * would kill a lighttpd that has only just started.
 */
static void
restore_workers(struct supervisor *s)
{
	const struct child *lighttpd = &s->children[LIGHTTPD];
	pid_t pids[CHILD_LIST_MAX];
	int n = child_list(lighttpd->pid, pids);
	int64_t now = clock_mono_ms();

	if (n < 0 || n >= s->plan->workers) {
		s->had_workers = true;
		s->reloading_until = 0;
	} else if ((s->had_workers ||
		       now - lighttpd->started_ms > SLOW_START_MS) &&
		   now >= s->reloading_until &&
		   !has_orphaned_worker(lighttpd->pid)) {
		console_warn(
		    "a rill-tether exited unexpectedly; restarting lighttpd");
		child_signal(lighttpd, SIGUSR1);
		s->reloading_until = now + RELOAD_MS;
	}
}

static void
restore_sidecar(struct child *c)
{
	if (c->narguments == 0 || c->is_running)
		return;
	if (c->started_ms != 0 && clock_mono_ms() - c->started_ms < RESTART_MS)
		return;
	if (c->started_ms != 0)
		console_warn("%s exited unexpectedly; restarting it", c->name);
	child_start(c);
}

/* A cluster's agents choose the source of a move; a lone one waits for it. */
static void
start_agent_when_due(struct supervisor *s)
{
	const struct plan *p = s->plan;

	if (s->children[AGENT].started_ms == 0 &&
	    (plan_has_cluster(p) || !move_state_has(p->store, MOVE_PENDING) ||
		move_state_has(p->store, MOVE_STAGED)))
		child_start(&s->children[AGENT]);
}

/* Only the agent can read the store, so it gives the advice, and exits. */
static int
refuse_outdated_store(struct supervisor *s)
{
	child_start(&s->children[AGENT]);
	while (keeps_running(s))
		await_events(s, TICK_MS);
	child_remove_pid_file(&s->children[AGENT]);
	return EXIT_FAILURE;
}

/* Until it has claimed the folder, rillctl takes the node for stopped. */
static bool
awaits_agents_claim(const struct supervisor *s)
{
	return s->children[AGENT].is_running &&
	       !custody_agent_alive_in(s->plan->store);
}

/* The gateway comes last: a client that finds the port open must be served. */
static void
start_programs(struct supervisor *s)
{
	const struct plan *p = s->plan;
	int i;

	lease_check();
	unlink(p->web_socket);
	for (i = 0; i < p->workers; i++)
		unlink(arena_printf("%s-%d", p->worker_socket, i));
	start_agent_when_due(s);
	child_start(&s->children[LIGHTTPD]);
	while (keeps_running(s) &&
	       (access(p->web_socket, F_OK) != 0 || awaits_agents_claim(s)))
		await_events(s, QUICK_TICK_MS);
	if (keeps_running(s))
		child_start(&s->children[GATEWAY]);
	for (i = 0; i < p->nlisteners; i++)
		close(p->listeners[i]);
}

static void
await_first_response(struct supervisor *s)
{
	const struct plan *p = s->plan;
	const char *worker = arena_printf("%s-0", p->worker_socket);
	int64_t slow = clock_mono_ms() + SLOW_START_MS;

	while (keeps_running(s) && !s->is_serving) {
		s->is_serving =
		    reset_has_workers(&s->reset) &&
		    (p->nlisteners > 0 ? health_has_gateway(worker)
				       : network_is_open(p->listen, p->port)) &&
		    health_probe(p->web_socket,
			plan_disables(p, "/ping") ? "/info" : "/ping");
		if (!s->is_serving && slow != 0 && clock_mono_ms() > slow) {
			console_print("still starting");
			slow = 0;
		}
		restore_workers(s);
		await_events(s, slow != 0 ? QUICK_TICK_MS : TICK_MS);
	}
}

static void
watch_programs(struct supervisor *s)
{
	const int64_t slow = clock_mono_ms() + SLOW_START_MS;
	struct announcer announcer = {0};
	bool is_awaited;

	health_listen(s->health);
	banner_print(s->plan);
	systemd_notify("READY=1");
	while (keeps_running(s)) {
		restore_workers(s);
		if (s->reset.step != RESET_IDLE) {
			await_events(s, RESET_TICK_MS);
			continue;
		}
		restore_sidecar(&s->children[PROJECTOR]);
		restore_sidecar(&s->children[CONNECTOR]);
		if (s->plan->as_kurrentdb)
			banner_announce_role(&announcer, s->plan);
		if (s->parent.ready_fd >= 0 &&
		    health_takes_appends(s->plan->web_socket, s->plan->store))
			parent_tell_ready(&s->parent, s->plan);
		is_awaited =
		    s->parent.ready_fd >= 0 ||
		    (s->plan->as_kurrentdb && announcer.announced == ROLE_NONE);
		await_events(s, s->reloading_until != 0 ||
					(is_awaited && clock_mono_ms() < slow)
				    ? QUICK_TICK_MS
				    : TICK_MS);
	}
}

static void
report_exit(struct supervisor *s, const struct child *c)
{
	if (c == &s->children[AGENT] &&
	    c->status == W_EXITCODE(AGENT_SHUT_DOWN, 0)) {
		console_print("an operator has shut the node down");
		return;
	}
	if (WIFSIGNALED(c->status))
		console_error("%s exited unexpectedly (SIG%s); stopping",
		    c->name, sigabbrev_np(WTERMSIG(c->status)));
	else
		console_error("%s exited unexpectedly (status %d); stopping",
		    c->name, WEXITSTATUS(c->status));
	if (c == &s->children[LIGHTTPD] && s->plan->error_log != NULL)
		console_warn("its log is %s", s->plan->error_log);
	s->has_failed = true;
}

/*
 * lighttpd replaces a worker that has stopped even while it stops itself, and
 * may leave the new one behind.  So whatever outlives a child is told again.
 */
static void
await_exit(struct supervisor *s, const struct child *c)
{
	int64_t deadline = clock_mono_ms() + CHILD_STOP_MS;
	int64_t remind_ms = clock_mono_ms() + REMIND_MS;

	while (child_has_processes(c) && clock_mono_ms() < deadline) {
		if (!c->is_running && clock_mono_ms() >= remind_ms) {
			child_signal(c, SIGTERM);
			remind_ms = clock_mono_ms() + REMIND_MS;
		}
		await_events(s, QUICK_TICK_MS);
		if (s->copy != NULL)
			move_copy_relay(s->copy);
	}
	if (child_has_processes(c)) {
		console_warn("%s did not stop within %d s; killing it", c->name,
		    CHILD_STOP_MS / 1000);
		kill(-c->pid, SIGKILL);
		s->has_failed = true;
	}
	child_remove_pid_file(c);
}

/*
 * SIGINT has lighttpd finish its requests first, but is lost while it starts.
 * A long poll can last for minutes; its worker answers it on SIGTERM.  When
 * lighttpd has closed the last idle connection, it sleeps for a second before
 * it notices; SIGCHLD wakes it, and does nothing else.
 */
static void
stop_lighttpd(struct supervisor *s)
{
	const struct child *c = &s->children[LIGHTTPD];
	int64_t deadline = clock_mono_ms() + DRAIN_MS;
	bool is_graceful =
	    c->is_running && s->had_workers && s->reloading_until == 0;
	pid_t pids[CHILD_LIST_MAX];
	int n;

	child_signal(c, is_graceful ? SIGINT : SIGTERM);
	while (c->is_running && clock_mono_ms() < deadline) {
		child_signal(c, SIGCHLD);
		await_events(s, QUICK_TICK_MS);
	}
	if (!c->is_running && !is_graceful)
		child_signal(c, SIGTERM);
	for (n = c->is_running ? child_list(c->pid, pids) : 0; n > 0; n--)
		kill(pids[n - 1], SIGTERM);
}

/* A temporary store is about to be removed, so no work is worth finishing. */
static void
kill_programs(struct supervisor *s)
{
	struct child *c;

	kill_children(s);
	for (c = s->children; c < s->children + CHILDREN; c++)
		await_exit(s, c);
}

/* Each is stopped before those that it needs to finish its work. */
static void
stop_programs(struct supervisor *s)
{
	child_signal(&s->children[PROJECTOR], SIGTERM);
	child_signal(&s->children[CONNECTOR], SIGTERM);
	await_exit(s, &s->children[PROJECTOR]);
	await_exit(s, &s->children[CONNECTOR]);
	child_signal(&s->children[GATEWAY], SIGTERM);
	stop_lighttpd(s);
	await_exit(s, &s->children[GATEWAY]);
	await_exit(s, &s->children[LIGHTTPD]);
	child_signal(&s->children[AGENT], SIGTERM);
	await_exit(s, &s->children[AGENT]);
}

/* Those of a reset that was given up could still write to the folder. */
static void
await_discarded(struct supervisor *s)
{
	const int64_t deadline = clock_mono_ms() + CHILD_STOP_MS;

	while (reset_has_dying(&s->reset) && clock_mono_ms() < deadline)
		await_events(s, QUICK_TICK_MS);
}

static void
stop_if_running(struct supervisor *s, const struct child *c)
{
	if (c->is_running) {
		child_signal(c, SIGTERM);
		await_exit(s, c);
	}
	child_remove_pid_file(c);
}

static void
stop_move(struct supervisor *s, struct move_copy *copy)
{
	s->copy = copy;
	stop_if_running(s, copy->rillctl);
	s->copy = NULL;
	stop_if_running(s, copy->agent);
	move_copy_fini(copy);
}

/* The ports are open meanwhile, for probes, but the workers have no store. */
static void
await_move(struct supervisor *s)
{
	struct move_copy copy = {.plan = s->plan,
	    .agent = &s->children[STAGING_AGENT],
	    .rillctl = &s->children[RILLCTL]};

	move_copy_init(&copy);
	while (keeps_running(s) && !move_copy_is_done(&copy)) {
		s->has_failed = !move_copy_advance(&copy);
		start_agent_when_due(s);
		restore_workers(s);
		systemd_notify("EXTEND_TIMEOUT_USEC=60000000");
		await_events(s, TICK_MS);
	}
	if (s->is_stopping && copy.step != COPY_IDLE)
		console_print("the next start resumes the move");
	stop_move(s, &copy);
}

int
supervisor_move_ahead(const struct plan *p)
{
	struct supervisor s = {.plan = p,
	    .parent = p->parent,
	    .health = {-1, -1},
	    .reset.listener = -1,
	    .children = {[RILLCTL].name = "rillctl",
		[STAGING_AGENT].name = "staging-agent"}};
	struct move_copy copy = {.plan = p,
	    .agent = &s.children[STAGING_AGENT],
	    .rillctl = &s.children[RILLCTL]};

	if (chdir(p->run) != 0)
		console_die("cannot enter %s: %m", p->run);
	take_over_signals(&s);
	relay_logs(&s);
	move_copy_init(&copy);
	while (keeps_running(&s) && !move_copy_is_done(&copy)) {
		s.has_failed = !move_copy_advance(&copy);
		await_events(&s, TICK_MS);
	}
	stop_move(&s, &copy);
	if (move_copy_is_done(&copy))
		return EXIT_SUCCESS;
	if (s.is_stopping)
		console_print("interrupted; the next run resumes from here");
	return EXIT_FAILURE;
}

static bool
passes_dry_run(struct child *c)
{
	child_add(c, "--dry-run", END);
	child_start(c);
	return c->is_running && spawn_wait(c->pid) == 0;
}

bool
supervisor_rehearse(const struct plan *p)
{
	struct child agent = {.name = "rill-agent"},
		     gateway = {.name = "rill-gateway"};

	assert(p->is_what_if);
	if (chdir(p->run) != 0)
		console_die("cannot enter %s: %m", p->run);
	signal(SIGCHLD, SIG_DFL);
	child_add(&agent, p->programs.agent, "--config", p->config, END);
	describe_gateway(&gateway, p);
	return passes_dry_run(&agent) && passes_dry_run(&gateway);
}

int
supervisor_run_node(const struct plan *p)
{
	struct supervisor s = {.plan = p,
	    .parent = p->parent,
	    .health = {-1, -1},
	    .children = {[GATEWAY].name = "rill-gateway",
		[LIGHTTPD].name = "lighttpd",
		[AGENT].name = "rill-agent",
		[PROJECTOR].name = "rill-projector",
		[CONNECTOR].name = "rill-connector",
		[RILLCTL].name = "rillctl",
		[STAGING_AGENT].name = "staging-agent"}};
	const struct child *dead;

	if (chdir(p->run) != 0)
		console_die("cannot enter %s: %m", p->run);
	child_add(
	    &s.children[AGENT], p->programs.agent, "--config", p->config, END);
	child_add(&s.children[LIGHTTPD], p->programs.lighttpd, "-D", "-f",
	    p->lighttpd_config, END);
	s.reset = (struct reset){.plan = p,
	    .agent = &s.children[AGENT],
	    .connector = &s.children[CONNECTOR],
	    .projector = &s.children[PROJECTOR],
	    .lighttpd = &s.children[LIGHTTPD],
	    .gateway = &s.children[GATEWAY]};
	reset_init(&s.reset);
	describe_gateway(&s.children[GATEWAY], p);
	describe_projector(&s.children[PROJECTOR], p);
	describe_connector(&s.children[CONNECTOR], p);
	take_over_signals(&s);
	relay_logs(&s);
	if (p->move.is_outdated)
		return refuse_outdated_store(&s);
	lease_guard_on_loss(kill_children, &s);
	start_programs(&s);
	if (p->move.has_kurrentdbs_data)
		await_move(&s);
	await_first_response(&s);
	if (keeps_running(&s))
		watch_programs(&s);
	lease_confirm();
	if (!s.is_stopping && (dead = find_dead(&s)) != NULL)
		report_exit(&s, dead);
	systemd_notify("STOPPING=1");
	reset_fini(&s.reset);
	if (s.is_stopping && p->wants_temporary)
		kill_programs(&s);
	else
		stop_programs(&s);
	await_discarded(&s);
	lease_guard_on_loss(NULL, NULL);
	if (!s.has_failed)
		console_print("stopped");
	return s.has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
