#include "config.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "cluster-agent/control.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "lib/net/unix_socket.h"
#include "lib/thread.h"
#include "store/process/ipc/control.h"

#define ACCEPT_REST_MS 100 /* when descriptors or memory are out */

/* A thread, and the client that it serves. */
struct control_client {
	struct control *control;
	pthread_t thread;
	int fd; /* -1: none; changes under the mutex */
	atomic_bool is_gone;
	bool is_answered; /* by a result or a refusal; nothing follows */
};

struct control {
	const struct control_command *commands;
	void *arg; /* of the commands */
	const char *dir;
	int fd;
	pthread_mutex_t mutex;
	atomic_bool stopping;
	unsigned int nclients;
	struct control_client clients[CONTROL_THREADS];
};

/* Frees line. */
static void
write_line(struct control_client *cl, const char *is, json_t *line)
{
	enum err e;

	assert(!cl->is_answered);
	json_object_set_new(line, "is", json_string(is));
	if (atomic_load(&cl->is_gone)) {
		json_decref(line);
		return;
	}
	if ((e = control_write(cl->fd, line)) == ERR_TOO_LARGE)
		log_error("control", "a response is too long");
	if (e != ERR_OK)
		atomic_store(&cl->is_gone, true);
}

void
control_send_fd(struct control_client *cl, int fd)
{
	if (!unix_socket_send_fd(cl->fd, ' ', fd))
		atomic_store(&cl->is_gone, true);
}

void
control_progress(struct control_client *cl, json_t *members)
{
	write_line(cl, "progress", members);
}

void
control_result(struct control_client *cl, json_t *members)
{
	write_line(cl, "result", members);
	cl->is_answered = true;
}

void
control_refuse(struct control_client *cl, enum err e, const char *sentence)
{
	write_line(cl, "refusal",
	    json_pack(
		"{s:s, s:s}", "error", control_error_word(e), "why", sentence));
	cl->is_answered = true;
}

bool
control_wanted(struct control_client *cl)
{
	char byte;
	ssize_t n;

	if (atomic_load(&cl->control->stopping) || atomic_load(&cl->is_gone))
		return false;
	n = recv(cl->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
	return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void
refuse_command(struct control_client *cl, const char *name)
{
	const struct control_command *cmd = cl->control->commands;
	char why[CONTROL_WHY_SIZE], quoted[LOG_QUOTE_SIZE];
	int n;

	n = snprintf(why, sizeof(why), "Unknown command %.80s; valid ones are",
	    log_quote(quoted, slice_str(name)));
	for (; cmd->name != NULL && n > 0 && n < (int)sizeof(why); cmd++)
		n += snprintf(why + n, sizeof(why) - (size_t)n, " \"%s\"%s",
		    cmd->name, cmd[1].name == NULL ? "." : ",");
	control_refuse(cl, ERR_INVALID, why);
}

static void
carry_out(struct control_client *cl, const json_t *request)
{
	const json_t *name = json_object_get(request, "command");
	const struct control_command *cmd = cl->control->commands;

	if (!json_is_string(name)) {
		control_refuse(cl, ERR_INVALID,
		    "The request must have a member \"command\", a string.");
		return;
	}
	while (cmd->name != NULL &&
	       strcmp(cmd->name, json_string_value(name)) != 0)
		cmd++;
	if (cmd->name == NULL)
		refuse_command(cl, json_string_value(name));
	else
		cmd->run(cl, request, cl->control->arg);
	assert(cl->is_answered);
}

/* Why a request could not be read.  NULL: the client has gone. */
static const char *
fault_of_request(enum err e)
{
	if (e == ERR_TOO_LARGE)
		return "A request must be one line of at most 4096 bytes.";
	if (e == ERR_BUSY)
		return "No request arrived within two seconds.";
	if (e == ERR_INVALID)
		return "A request must be one JSON object on one line, with no "
		       "duplicate member names.";
	return NULL;
}

static void
serve_client(struct control_client *cl)
{
	struct control_reader *r = xcalloc(1, sizeof(*r));
	int64_t deadline = clock_mono_ms() + CONTROL_REQUEST_MS;
	json_t *request = NULL;
	const char *fault;
	enum err e;

	r->fd = cl->fd;
	cl->is_answered = false;
	if ((e = control_read(r, deadline, &request)) == ERR_OK)
		carry_out(cl, request);
	else if ((fault = fault_of_request(e)) != NULL)
		control_refuse(cl, e, fault);
	json_decref(request);
	free(r);
}

static void
set_client(struct control_client *cl, int fd)
{
	struct timeval limit = {.tv_sec = CONTROL_REQUEST_MS / 1000};

	if (fd >= 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	pthread_mutex_lock(&cl->control->mutex);
	if (cl->fd >= 0)
		close(cl->fd);
	cl->fd = fd;
	atomic_store(&cl->is_gone, false);
	pthread_mutex_unlock(&cl->control->mutex);
}

static void *
answer_clients(void *arg)
{
	struct control_client *cl = arg;
	struct control *c = cl->control;
	int fd;

	while (!atomic_load(&c->stopping)) {
		fd = accept4(c->fd, NULL, NULL, SOCK_CLOEXEC);
		if (fd >= 0) {
			set_client(cl, fd);
			serve_client(cl);
			set_client(cl, -1);
		} else if (errno == EMFILE || errno == ENFILE ||
			   errno == ENOMEM || errno == ENOBUFS) {
			clock_sleep_ms(ACCEPT_REST_MS);
		}
	}
	return NULL;
}

static enum err
start_threads(struct control *c)
{
	struct control_client *cl;

	while (c->nclients < CONTROL_THREADS) {
		cl = &c->clients[c->nclients];
		*cl = (struct control_client){.control = c, .fd = -1};
		if (thread_create(&cl->thread, "control", answer_clients, cl) !=
		    0)
			return ERR_IO;
		c->nclients++;
	}
	return ERR_OK;
}

enum err
control_start(struct control **out, const char *dir,
    const struct control_command *commands, void *arg)
{
	struct control *c = xcalloc(1, sizeof(*c));
	enum err e;

	c->commands = commands;
	c->arg = arg;
	c->dir = dir;
	pthread_mutex_init(&c->mutex, NULL);
	c->fd = node_socket_listen(dir, DATA_AGENT_SOCKET, 0);
	e = c->fd < 0 ? ERR_IO : start_threads(c);
	*out = c;
	if (e == ERR_OK)
		return ERR_OK;
	log_error("control", "%s/" DATA_AGENT_SOCKET ": %s", dir,
	    strerror(c->fd < 0 ? -c->fd : errno));
	control_stop(out);
	return e;
}

/* End what comes in, from all clients; answers may still go out. */
static void
shut_clients(struct control *c)
{
	unsigned int i;

	atomic_store(&c->stopping, true);
	if (c->fd >= 0)
		shutdown(c->fd, SHUT_RDWR); /* and accept() returns */
	pthread_mutex_lock(&c->mutex);
	for (i = 0; i < c->nclients; i++)
		if (c->clients[i].fd >= 0)
			shutdown(c->clients[i].fd, SHUT_RD);
	pthread_mutex_unlock(&c->mutex);
}

void
control_stop(struct control **cp)
{
	struct control *c = *cp;
	unsigned int i;

	if (c == NULL)
		return;
	shut_clients(c);
	for (i = 0; i < c->nclients; i++)
		pthread_join(c->clients[i].thread, NULL);
	if (c->fd >= 0) {
		node_socket_remove(c->dir, DATA_AGENT_SOCKET);
		close(c->fd);
	}
	pthread_mutex_destroy(&c->mutex);
	free(c);
	*cp = NULL;
}
