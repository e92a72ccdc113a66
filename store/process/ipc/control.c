#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/lease.h"
#include "lib/net/node_socket.h"
#include "lib/net/unix_socket.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"

/* The errors that a command may end with; any other is told as "io". */
static const struct {
	enum err error;
	const char *word;
} words[] = {
    {ERR_IO, "io"},
    {ERR_BUSY, "busy"},
    {ERR_CORRUPT, "corrupt"},
    {ERR_DENIED, "denied"},
    {ERR_DISK_FULL, "disk full"},
    {ERR_INVALID, "invalid"},
    {ERR_NO_MASTER, "no master"},
    {ERR_NO_MEMORY, "no memory"},
    {ERR_TAKEN, "taken"},
    {ERR_NOT_MASTER, "not master"},
    {ERR_READ_ONLY, "read only"},
    {ERR_TOO_LARGE, "too large"},
    {ERR_UNAVAILABLE, "unavailable"},
};

#define WORDS ARRAY_SIZE(words)

const char *
control_error_word(enum err e)
{
	size_t i;

	for (i = 0; i < WORDS; i++)
		if (words[i].error == e)
			return words[i].word;
	return words[0].word;
}

static enum err
error_of(const char *word)
{
	size_t i;

	for (i = 0; word != NULL && i < WORDS; i++)
		if (strcmp(words[i].word, word) == 0)
			return words[i].error;
	return ERR_CORRUPT;
}

/* For the agent to say that something is held, or not yet; and to let go. */
#define HOLD_PATIENCE_MS 30000
#define RELEASE_MS       2000

#define REGIONS_TIMEOUT_S 1
#define RECONNECT_MS      20

struct control_hold {
	struct control_reader reader;
};

/* Take what has come, waiting for it. */
static enum err
receive_more(struct control_reader *r, int64_t deadline_ms)
{
	struct pollfd p = {.fd = r->fd, .events = POLLIN};
	int64_t left = deadline_ms - clock_mono_ms();
	ssize_t n;
	int found;

	if (r->n == sizeof(r->text))
		return ERR_TOO_LARGE;
	found = left <= 0 ? 0 : poll(&p, 1, left > 1000 ? 1000 : (int)left);
	if (found == 0)
		return left <= 0 ? ERR_BUSY : ERR_OK;
	if (found < 0)
		return errno == EINTR ? ERR_OK : ERR_UNAVAILABLE;
	n = recv(r->fd, r->text + r->n, sizeof(r->text) - r->n, MSG_DONTWAIT);
	if (n > 0)
		r->n += (size_t)n;
	else if (n == 0 || (errno != EAGAIN && errno != EINTR))
		return ERR_UNAVAILABLE;
	return ERR_OK;
}

enum err
control_read(struct control_reader *r, int64_t deadline_ms, json_t **line)
{
	const char *end;
	enum err e;

	memmove(r->text, r->text + r->used, r->n - r->used);
	r->n -= r->used;
	r->used = 0;
	while ((end = memchr(r->text, '\n', r->n)) == NULL)
		if ((e = receive_more(r, deadline_ms)) != ERR_OK)
			return e;
	r->used = (size_t)(end + 1 - r->text);
	*line = json_loadb(r->text, r->used, JSON_REJECT_DUPLICATES, NULL);
	if (json_is_object(*line))
		return ERR_OK;
	json_decref(*line);
	*line = NULL;
	return ERR_INVALID;
}

enum err
control_write(int fd, json_t *line)
{
	char text[CONTROL_MAX_LINE];
	size_t n = json_dumpb(line, text, sizeof(text), JSON_COMPACT);

	json_decref(line);
	if (n == 0 || n >= sizeof(text))
		return ERR_TOO_LARGE;
	text[n++] = '\n';
	return unix_socket_send(fd, slice(text, n)) ? ERR_OK : ERR_UNAVAILABLE;
}

static enum err
fail_call(struct control_call *c, enum err e, const char *why)
{
	snprintf(c->why, sizeof(c->why), "%s", why);
	return e;
}

static enum err
read_refusal(const json_t *line, char why[CONTROL_WHY_SIZE])
{
	const char *is = json_string_value(json_object_get(line, "is"));
	const char *said = json_string_value(json_object_get(line, "why"));

	if (is == NULL || strcmp(is, "refusal") != 0 || said == NULL) {
		snprintf(why, CONTROL_WHY_SIZE,
		    "The agent's response is malformed.");
		return ERR_CORRUPT;
	}
	snprintf(why, CONTROL_WHY_SIZE, "%s", said);
	return error_of(json_string_value(json_object_get(line, "error")));
}

enum err
control_read_outcome(json_t *line, json_t **result, char why[CONTROL_WHY_SIZE])
{
	const char *is = json_string_value(json_object_get(line, "is"));

	if (is == NULL || strcmp(is, "result") != 0)
		return read_refusal(line, why);
	*result = json_incref(line);
	return ERR_OK;
}

static enum err
read_answer(struct control_call *c, struct control_reader *r)
{
	const char *is;
	json_t *line;
	enum err e;
	bool last;

	do {
		e = control_read(r, clock_mono_ms() + c->patience_ms, &line);
		if (e == ERR_INVALID || e == ERR_TOO_LARGE)
			return fail_call(c, ERR_CORRUPT,
			    "The agent's response is malformed.");
		if (e != ERR_OK)
			return fail_call(c, ERR_UNAVAILABLE,
			    e == ERR_BUSY ? "The agent is not responding."
					  : "The agent closed the connection.");
		is = json_string_value(json_object_get(line, "is"));
		last = is == NULL || strcmp(is, "progress") != 0;
		if (last)
			e = control_read_outcome(line, &c->result, c->why);
		else if (c->on_progress != NULL)
			c->on_progress(c->arg, line);
		json_decref(line);
	} while (!last);
	return e;
}

bool
control_is_out_of_reach(const char *dir)
{
	struct custody *c;
	bool is;

	if (!node_socket_is_out_of_reach(dir) ||
	    custody_open(&c, dir) != ERR_OK)
		return false;
	/* An agent takes office after its sockets have been placed. */
	is = custody_agent_in_office(c) && node_socket_is_out_of_reach(dir);
	custody_close(&c);
	return is;
}

/* There is no socket, or a dead agent left it. */
static bool
is_unattended(int error)
{
	return error == ENOENT || error == ECONNREFUSED;
}

/* Returns a socket, or -errno.  An agent listens only after recovery. */
static int
connect_to_agent(const struct control_call *c)
{
	const int64_t deadline = clock_mono_ms() + c->start_patience_ms;
	int fd;

	for (;;) {
		fd = node_socket_connect(
		    c->dir, DATA_AGENT_SOCKET, UNIX_SOCKET_NO_TIMEOUT);
		if (!is_unattended(-fd) || clock_mono_ms() >= deadline ||
		    !custody_agent_alive_in(c->dir))
			return fd;
		clock_sleep_ms(RECONNECT_MS);
	}
}

static const char *
explain_absence(const char *dir)
{
	if (lease_is_held_elsewhere(dir))
		return LEASE_HELD_ELSEWHERE;
	if (control_is_out_of_reach(dir))
		return CONTROL_OUT_OF_REACH;
	if (custody_agent_alive_in(dir))
		return "The agent is running, but is not taking commands. It "
		       "may be starting, stopping or recovering the store.";
	return "No agent is running.";
}

static enum err
refuse_connection(struct control_call *c, int error)
{
	if (is_unattended(error))
		return fail_call(c, ERR_UNAVAILABLE, explain_absence(c->dir));
	snprintf(c->why, sizeof(c->why),
	    "The agent's socket cannot be opened: %s.%s", strerror(error),
	    error == EACCES ? " Use sudo, or run this as the node's user."
			    : "");
	return ERR_UNAVAILABLE;
}

enum err
control_ask(struct control_call *c)
{
	struct control_reader r = {.fd = connect_to_agent(c)};
	enum err e;

	c->result = NULL;
	c->why[0] = '\0';
	if (r.fd < 0)
		return refuse_connection(c, -r.fd);
	e = control_write(r.fd, json_deep_copy(c->request));
	if (e == ERR_OK)
		e = read_answer(c, &r);
	else
		fail_call(c, e,
		    e == ERR_TOO_LARGE ? "The request is too long."
				       : "The agent closed the connection.");
	close(r.fd);
	return e;
}

/* Wait until the agent says that it holds what was asked for, or refuses. */
static enum err
await_hold(struct control_call *c, struct control_reader *r)
{
	json_t *line;
	bool held = false;
	enum err e = ERR_OK;

	while (e == ERR_OK && !held) {
		e = control_read(r, clock_mono_ms() + c->patience_ms, &line);
		if (e != ERR_OK)
			return fail_call(
			    c, ERR_UNAVAILABLE, "The agent is not responding.");
		held = json_is_true(json_object_get(line, "held"));
		if (json_object_get(line, "held") == NULL)
			e = read_refusal(line, c->why);
		json_decref(line);
	}
	return e;
}

enum err
control_hold(struct control_hold **out, const char *dir, const char *what,
    char why[CONTROL_WHY_SIZE])
{
	struct control_call c = {.dir = dir, .patience_ms = HOLD_PATIENCE_MS};
	struct control_hold *h = xcalloc(1, sizeof(*h));
	enum err e;

	h->reader.fd = connect_to_agent(&c);
	if (h->reader.fd < 0)
		e = refuse_connection(&c, -h->reader.fd);
	else if (control_write(h->reader.fd, json_pack("{s:s, s:s}", "command",
						 "hold", "what", what)) !=
		 ERR_OK)
		e = fail_call(
		    &c, ERR_UNAVAILABLE, "The agent closed the connection.");
	else
		e = await_hold(&c, &h->reader);
	if (e == ERR_OK) {
		*out = h;
		return ERR_OK;
	}
	snprintf(why, CONTROL_WHY_SIZE, "%s", c.why);
	control_release(&h);
	return e;
}

bool
control_is_held(const struct control_hold *h)
{
	struct pollfd p = {.fd = h->reader.fd, .events = POLLIN};

	return poll(&p, 1, 0) == 0; /* else it says why not, or is gone */
}

/* The agent closes the connection when it is held no more. */
static void
end_hold(struct control_reader *r)
{
	int64_t deadline = clock_mono_ms() + RELEASE_MS;
	json_t *line;
	enum err e;

	shutdown(r->fd, SHUT_WR);
	do {
		line = NULL;
		e = control_read(r, deadline, &line);
		json_decref(line);
	} while (e == ERR_OK);
	close(r->fd);
}

void
control_release(struct control_hold **hp)
{
	struct control_hold *h = *hp;

	if (h == NULL)
		return;
	if (h->reader.fd >= 0)
		end_hold(&h->reader);
	free(h);
	*hp = NULL;
}

size_t
control_get_regions(const char *dir, int *fds, size_t max)
{
	const int fd =
	    node_socket_connect(dir, DATA_AGENT_SOCKET, REGIONS_TIMEOUT_S);
	size_t n = 0;

	if (fd < 0)
		return 0;
	if (control_write(fd, json_pack("{ss}", "command", "regions")) ==
	    ERR_OK)
		while (n < max && (fds[n] = unix_socket_receive_fd(fd)) >= 0)
			n++;
	close(fd);
	return n;
}
