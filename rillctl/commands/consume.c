/*
 * consume - rillctl groups consume: print a group's messages, and acknowledge
 * those that standard output has taken.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/event.h"

#define GROUP       "/subscriptions/*/*"
#define BATCH       20 /* all must be written within the message timeout */
#define TIMEOUT_MS  10000
#define MIN_POLL_MS 250 /* a busy node ends long polls early */
#define PATH_SIZE   100

struct consumer {
	struct ctl_remote *remote;
	int64_t left;       /* messages to print */
	int64_t timeout_ms; /* unlimited once the node has responded */
	int output_error;   /* an errno, or 0 */
	/* The ids of a batch, with commas between them. */
	struct buf printed, unprinted;
};

/* The poll is short, since abandoning a long one could strand messages. */
static int
fetch_batch(struct consumer *c)
{
	struct ctl_remote *r = c->remote;
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), GROUP "/%d?inOrder=true",
	    c->left < BATCH ? (int)c->left : BATCH);
	r->accept = CTL_HTTP_LINES;
	r->headers[0] = "ES-LongPoll: 1";
	r->timeout_ms = c->timeout_ms;
	return ctl_remote_get(r, path);
}

/* An id is a UUID, so only its quotes are JSON. */
static void
add_id(struct buf *ids, struct slice quoted)
{
	char *id = ctl_http_escape(slice(quoted.p + 1, quoted.n - 2));

	if (ids->n > 0)
		buf_add(ids, ",", 1);
	buf_add_slice(ids, slice_str(id));
	free(id);
}

/* After one has not been printed, no later one is: that keeps the order. */
static bool
print_message(struct consumer *c, const struct ctl_event *e)
{
	if (c->output_error != 0 || c->left == 0 || ctl_progress_is_to_stop())
		return false;
	if (!ctl_event_print(e, c->remote->args->json) || fflush(stdout) != 0) {
		c->output_error = errno != 0 ? errno : EIO;
		return false;
	}
	c->left--;
	return true;
}

static int
print_batch(struct consumer *c, struct slice lines)
{
	struct ctl_event e;

	while (lines.n > 0) {
		if (!ctl_event_parse(&e, slice_take(&lines, '\n')))
			return EX_IOERR;
		if (e.message_id.kind != JSON_KIND_STRING)
			return ctl_text_fail(
			    EX_IOERR, "the node sent a message without an id");
		add_id(print_message(c, &e) ? &c->printed : &c->unprinted,
		    e.message_id.text);
	}
	return c->output_error == 0 ? EX_OK : EX_IOERR;
}

/* Acknowledge or reject messages, and empty their list. */
static int
send_ids(struct consumer *c, const char *action, struct buf *ids)
{
	char *path;
	int status;

	if (buf_failed(ids))
		return ctl_text_fail(EX_OSERR, "out of memory");
	if (ids->n == 0)
		return EX_OK;
	path = xasprintf(GROUP "/%sids=%.*s", action, (int)ids->n, ids->p);
	c->remote->accept = "";
	c->remote->timeout_ms = c->timeout_ms;
	status = ctl_remote_post(c->remote, path);
	free(path);
	buf_reset(ids);
	return status;
}

static int
consume_batch(struct consumer *c)
{
	int64_t earliest = clock_mono_ms() + MIN_POLL_MS;
	int status = fetch_batch(c), sent;

	if (status != EX_OK)
		return status;
	if (c->remote->text.n == 0)
		ctl_progress_sleep(earliest - clock_mono_ms());
	status = print_batch(c, buf_slice(&c->remote->text));
	c->timeout_ms = status == EX_OK ? -1 : TIMEOUT_MS;
	sent = send_ids(c, "ack?", &c->printed);
	/* With "after", it does not count as a retry. */
	if (sent == EX_OK)
		sent = send_ids(c, "nack?action=retry&after=0&", &c->unprinted);
	return status != EX_OK ? status : sent;
}

int
ctl_groups_consume(struct ctl_remote *r)
{
	struct consumer c = {.remote = r,
	    .left = r->args->count < 0 ? INT64_MAX : r->args->count,
	    .timeout_ms = TIMEOUT_MS};
	int status;

	/* A socket would get its number, and take the messages. */
	if (fcntl(STDOUT_FILENO, F_GETFD) < 0)
		return ctl_text_fail(EX_IOERR, "standard output is closed");
	/* First, so that Ctrl-C still ends the prompt for a password. */
	status = ctl_login_open(&r->http, r->args);
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	ctl_progress_take_long();
	while (status == EX_OK && c.left > 0 && !ctl_progress_is_to_stop())
		status = consume_batch(&c);
	buf_fini(&c.printed);
	buf_fini(&c.unprinted);
	if (c.output_error != 0) {
		ctl_text_fail(
		    0, "standard output: %s", strerror(c.output_error));
		/* Or the caller would report it again, with a later errno. */
		__fpurge(stdout);
		clearerr(stdout);
	}
	return status;
}
