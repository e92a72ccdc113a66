#include "config.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "connector/node.h"
#include "connector/supervisor.h"
#include "connector/webhook/group.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "lib/systemd.h"
#include "store/connectors/connector.h"
#include "store/connectors/settings.h"

#define STOP_MS        4000 /* then a process is killed, which is safe */
#define RESTART_MS     500  /* between two starts of one */
#define FIRST_RETRY_MS 50
#define MAX_RETRY_MS   2000
#define BUSY_TICK_MS   50
#define IDLE_TICK_MS   10000

enum { SIGNALS, LISTENER }; /* in node.watched */

struct process {
	struct process *next;
	char id[CONNECTOR_MAX_ID + 1];
	bool is_rebuild;
	int64_t activation;
	pid_t pid;
	int64_t started_ms, kill_ms; /* 0: it has not been told to stop */
};

struct assignments {
	struct node *node;
	const char *config_path;
	struct node_call poll, call;
	char version[64]; /* of the tasks that are carried out; "": none */
	int64_t ask_ms, retry_ms;
	struct process *processes;
	bool is_stopping, has_failed, has_warned;
};

/*
 * Start the process that runs a connector; without an id, one that serves a
 * test on the connection.  -1: the failure has been logged.
 */
static pid_t
start_runner(const struct assignments *a, const char *id, bool is_rebuild,
    int connection)
{
	const char *const arguments[] = {"rill-connector", "--config",
	    a->config_path, "--url", a->node->url,
	    id != NULL ? "--run" : "--test", id,
	    is_rebuild ? "--rebuild" : NULL, NULL};
	const pid_t pid =
	    spawn_program(&(struct spawn){.path = program_path_self(),
			      .arguments = arguments,
			      .input = id == NULL ? connection : 0,
			      .closes_others = true},
		SIGKILL);

	if (pid < 0)
		log_error("connector", "cannot start a process: %m");
	return pid;
}

static bool
add_process(
    struct assignments *a, const char *id, bool is_rebuild, int64_t activation)
{
	const pid_t pid = start_runner(a, id, is_rebuild, -1);
	struct process *p;

	if (pid < 0)
		return false;
	p = xmalloc(sizeof(*p));
	*p = (struct process){.next = a->processes,
	    .is_rebuild = is_rebuild,
	    .activation = activation,
	    .pid = pid,
	    .started_ms = clock_mono_ms()};
	snprintf(p->id, sizeof(p->id), "%s", id);
	a->processes = p;
	return true;
}

/* The node's reply may be NULL. */
static void
stop_unassigned(const struct assignments *a, const json_t *reply)
{
	const json_t *task;
	struct process *p;

	for (p = a->processes; p != NULL; p = p->next) {
		task =
		    json_object_get(json_object_get(reply,
					p->is_rebuild ? "rebuilds" : "tasks"),
			p->id);
		if (p->kill_ms != 0 ||
		    (object_has_text(task, "task", "run") &&
			object_int(task, "activation") == p->activation))
			continue;
		kill(p->pid, SIGTERM);
		p->kill_ms = clock_mono_ms() + STOP_MS;
	}
}

/* A task waits until the connector's earlier process has exited. */
static bool
carry_out(
    struct assignments *a, const char *id, bool is_rebuild, const json_t *task)
{
	const bool removes = object_has_text(task, "task", "remove");
	const json_int_t activation = object_int(task, "activation");
	const struct process *p;

	for (p = a->processes; p != NULL; p = p->next)
		if (strcmp(p->id, id) == 0 && p->is_rebuild == is_rebuild)
			return true;
	if (object_has_text(task, "task", "run"))
		return add_process(a, id, is_rebuild, activation);
	a->version[0] = '\0'; /* a removal may follow a stop */
	return (!removes || group_delete(&a->call, id)) &&
	       node_ask(&a->call, "PUT", xasprintf(NODE_RUNTIME "/%s", id),
		   json_pack("{sI ss}", "activation", activation, "state",
		       removes ? "removed" : "stopped"));
}

static bool
follow_tasks(struct assignments *a)
{
	json_t *reply = node_document(&a->poll),
	       *tasks = json_object_get(reply, "tasks"), *task;
	bool is_done = tasks != NULL;
	const char *id;

	snprintf(a->version, sizeof(a->version), "%s",
	    object_text(reply, "version"));
	stop_unassigned(a, reply);
	json_object_foreach(tasks, id, task)
		is_done &= carry_out(a, id, false, task);
	json_object_foreach(json_object_get(reply, "rebuilds"), id, task)
		is_done &= carry_out(a, id, true, task);
	json_decref(reply);
	return is_done;
}

static void
ask_again(struct assignments *a, int64_t not_before_ms)
{
	transfer_reset(a->node, &a->poll.transfer);
	a->version[0] = '\0';
	a->ask_ms = not_before_ms;
}

/* After a restore, the lock and the socket are in the folder that was moved. */
static void
handle_refusal(struct assignments *a)
{
	char why[CONNECTOR_WHY_SIZE], key[KEY_FILE_LENGTH + 1];
	const char *folder = a->node->conf->data;

	if (a->poll.transfer.status == 401 &&
	    key_file_obtain(folder, DATA_PROJECTOR_KEY, key) == 0 &&
	    strcmp(key, a->node->key) != 0) {
		log_warn("connector",
		    "%s was replaced; exiting to be restarted", folder);
		a->is_stopping = a->has_failed = true;
	} else if (a->retry_ms == MAX_RETRY_MS && !a->has_warned) {
		node_explain(&a->poll, why);
		log_warn("connector", "waiting: %.*s",
		    (int)strcspn(why, "\r\n"), why);
		a->has_warned = true;
	}
}

/* A worker without a free slot answers at once, so the next poll waits. */
static void
handle_reply(struct assignments *a)
{
	if (!node_succeeded(&a->poll)) {
		handle_refusal(a);
	} else if (follow_tasks(a)) {
		transfer_reset(a->node, &a->poll.transfer);
		a->ask_ms = clock_mono_ms() + FIRST_RETRY_MS;
		a->retry_ms = 0;
		a->has_warned = false;
		return;
	}
	a->retry_ms = MIN(MAX(2 * a->retry_ms, FIRST_RETRY_MS), MAX_RETRY_MS);
	ask_again(a, clock_mono_ms() + a->retry_ms);
}

static void
reap_processes(struct assignments *a)
{
	struct process **link, *p;
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (link = &a->processes;
		     (p = *link) != NULL && p->pid != pid;)
			link = &p->next;
		if (p == NULL)
			continue; /* it ran a test */
		if (WIFSIGNALED(status) && p->kill_ms == 0)
			log_warn("connector",
			    "id=%s was ended by SIG%s; restarting it", p->id,
			    sigabbrev_np(WTERMSIG(status)));
		ask_again(a, p->kill_ms == 0 ? p->started_ms + RESTART_MS : 0);
		*link = p->next;
		free(p);
	}
}

/* Returns whether any is still stopping. */
static bool
kill_overdue(const struct assignments *a)
{
	const struct process *p;
	bool is_any = false;

	for (p = a->processes; p != NULL; p = p->next) {
		is_any |= p->kill_ms != 0;
		if (p->kill_ms != 0 && clock_mono_ms() >= p->kill_ms)
			kill(p->pid, SIGKILL);
	}
	return is_any;
}

static void
take_turn(struct assignments *a)
{
	const struct transfer *poll = &a->poll.transfer;
	struct signalfd_siginfo info;
	int connection;
	char byte;

	if (poll->state == TRANSFER_IDLE && !a->is_stopping &&
	    clock_mono_ms() >= a->ask_ms)
		node_begin(&a->poll, "GET",
		    xasprintf(NODE_RUNTIME "?version=%s", a->version), NULL);
	node_wait(a->node, kill_overdue(a) || poll->state == TRANSFER_IDLE
			       ? BUSY_TICK_MS
			       : IDLE_TICK_MS);
	while (read(a->node->watched[SIGNALS].fd, &info, sizeof(info)) > 0)
		a->is_stopping |= info.ssi_signo != SIGCHLD;
	reap_processes(a);
	if ((connection = accept4(a->node->watched[LISTENER].fd, NULL, NULL,
		 SOCK_CLOEXEC)) >= 0) {
		/* A probe sends nothing, and needs no process. */
		if (recv(connection, &byte, 1, MSG_PEEK | MSG_DONTWAIT) != 0)
			start_runner(a, NULL, false, connection);
		close(connection);
	}
	if (poll->state == TRANSFER_DONE && !a->is_stopping)
		handle_reply(a);
	if (a->is_stopping)
		stop_unassigned(a, NULL);
}

static bool
watch_descriptors(struct node *n)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGCHLD);
	sigprocmask(SIG_BLOCK, &set, NULL);
	n->watched[SIGNALS].fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	n->watched[LISTENER].fd = node_socket_listen(
	    n->conf->data, DATA_CONNECTOR_SOCKET, SOCK_NONBLOCK);
	n->watched[SIGNALS].events = n->watched[LISTENER].events =
	    CURL_WAIT_POLLIN;
	n->nwatched = NODE_WATCHED;
	return n->watched[SIGNALS].fd >= 0 && n->watched[LISTENER].fd >= 0;
}

int
supervisor_serve(struct node *n, const char *config_path)
{
	struct assignments a = {n, config_path, .poll.node = n, .call.node = n};
	const int lock = files_open(n->conf->data, DATA_CONNECTOR_LOCK);

	if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0) {
		log_error("connector", "another rill-connector serves %s",
		    n->conf->data);
		return EXIT_FAILURE;
	}
	if (lock < 0 || !watch_descriptors(n)) {
		log_error("connector", "cannot create its files in %s: %m",
		    n->conf->data);
		return EXIT_FAILURE;
	}
	systemd_notify("READY=1");
	unsetenv("NOTIFY_SOCKET"); /* children do not speak for the service */
	while (!a.is_stopping || a.processes != NULL)
		take_turn(&a);
	node_call_fini(&a.poll);
	node_call_fini(&a.call);
	return a.has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
