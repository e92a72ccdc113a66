#include "config.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/json/string.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/text.h"
#include "rillctl/client/filters.h"
#include "rillctl/client/login.h"
#include "rillctl/client/paging.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/event.h"
#include "store/events/name.h"

#define LAST_FEW         10
#define TIMEOUT_MS       10000
#define DEFAULT_RETRY_MS 1500
#define MAX_RETRY_MS     60000
#define MAX_FEED_MS      600000
#define TICKS_PER_MS     (CLOCK_TICKS_PER_S / 1000)

/* Reports a failure, but a missing stream only with must_exist. */
static enum err
read_stream(struct ctl_walk *w, const char *subject, bool must_exist)
{
	enum err e = ctl_walk_read(w);

	if (e != ERR_OK && (e != ERR_NO_STREAM || must_exist))
		ctl_refusal_report(&w->call, subject);
	return e;
}

/* A live feed while it is read, and what the next one is to know of it. */
struct feed {
	struct ctl_http *http;
	const char *stream, *subject;
	struct ctl_filters filters;
	int64_t left;  /* events at most; -1: all */
	int64_t floor; /* the first event has at least this number */
	int64_t after; /* begin after this number; -1: with the first event */
	bool from_end; /* begin with what is yet to come, whatever after says */
	bool as_json;
	bool is_control;  /* the message at hand is none of the events */
	int64_t id;       /* of the message at hand */
	int64_t retry_ms; /* what the node wants us to wait after its end */
	bool has_begun;
	bool has_failed; /* output has, or an event */
};

static void
resume_after(struct feed *feed, int64_t number)
{
	feed->after = number;
	feed->from_end = false;
}

/* A ctl_walk_event_f.  A feed that begins beyond the end starts over. */
static bool
handle_event(void *arg, const struct ctl_event *e)
{
	struct feed *feed = arg;

	if (e->number >= feed->floor) {
		if (!ctl_event_print(e, feed->as_json) || fflush(stdout) != 0)
			return false;
		feed->floor = 0;
		feed->left -= feed->left > 0;
	}
	resume_after(feed, e->number);
	return true;
}

/* An event is whole with its line: it counts before the message ends. */
static bool
show_event(struct feed *feed, struct slice data)
{
	struct ctl_event e;

	if (feed->is_control)
		return true;
	feed->has_failed =
	    !ctl_event_parse(&e, data) || !handle_event(feed, &e);
	return !feed->has_failed && feed->left != 0;
}

/* A ctl_http_line_f; docs/live-feeds.md has the lines. */
static bool
handle_line(void *arg, struct slice line)
{
	struct feed *feed = arg;

	feed->has_begun = true;
	if (slice_starts(line, "data: "))
		return show_event(feed, slice_from(line, 6));
	if (slice_starts(line, "event: "))
		feed->is_control = true;
	else if (slice_starts(line, "id: "))
		json_int(slice_from(line, 4), &feed->id);
	else if (slice_starts(line, "retry: "))
		json_int(slice_from(line, 7), &feed->retry_ms);
	if (line.n > 0 || !feed->is_control)
		return true;
	/* It says how far the feed has come without events for us. */
	resume_after(feed, feed->id);
	feed->is_control = false;
	return true;
}

/* How long the next feed may last; 0: --until has passed. */
static int64_t
time_left_ms(const struct feed *feed)
{
	int64_t ticks = feed->filters.until - clock_now_ticks();

	if (feed->filters.until < 0 || ticks / TICKS_PER_MS >= MAX_FEED_MS)
		return MAX_FEED_MS;
	return ticks <= 0 ? 0 : ticks / TICKS_PER_MS + 1;
}

static enum err
read_feed(struct feed *feed, struct ctl_call *call, int64_t ms)
{
	const char *query = feed->filters.query;
	char *path = ctl_http_stream(slice_str(feed->stream),
	    "%s%ctimeout=%" PRId64 "%s", query == NULL ? "" : query,
	    query == NULL ? '?' : '&', ms, feed->from_end ? "&after=end" : "");
	char *last = xasprintf("Last-Event-ID: %" PRId64, feed->after);
	enum err e;

	call->path = path;
	call->headers[0] = feed->from_end ? NULL : last;
	feed->is_control = false;
	e = ctl_http_call(feed->http, call);
	free(last);
	free(path);
	return e;
}

/* What was written before --until, but has not come by the feed. */
static enum err
read_rest(struct feed *feed)
{
	struct ctl_walk walk = {.http = feed->http,
	    .stream = feed->stream,
	    .filter = feed->filters.query,
	    .from = feed->after < feed->floor ? feed->floor : feed->after + 1,
	    .left = feed->left,
	    .on_event = handle_event,
	    .arg = feed};
	enum err e =
	    feed->from_end ? ERR_OK : read_stream(&walk, feed->subject, false);

	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static void
await_next_feed(struct feed *feed)
{
	int64_t ms = time_left_ms(feed);

	if (feed->retry_ms < 0 || feed->retry_ms >= MAX_RETRY_MS)
		feed->retry_ms = DEFAULT_RETRY_MS;
	clock_sleep_ms(MIN(ms, feed->retry_ms));
}

/*
 * Print events as they are written, up to --until.  It fails when the node
 * refuses to go on, or when standard output does, as ctl_http_call() says;
 * failures are reported.
 */
static enum err
follow_stream(struct feed *feed)
{
	struct ctl_call call = {
	    .type = "text/event-stream", .on_line = handle_line, .arg = feed};
	int64_t ms;
	enum err e;

	feed->retry_ms = DEFAULT_RETRY_MS;
	fflush(stdout);
	while (feed->left != 0 && (ms = time_left_ms(feed)) > 0) {
		e = read_feed(feed, &call, ms);
		if (feed->has_failed)
			return ERR_IO;
		if (feed->left == 0)
			return ERR_OK;
		if (e == ERR_OK) {
			await_next_feed(feed);
			continue;
		}
		if (!ctl_http_retry(
			feed->http, &call, feed->has_begun ? -1 : TIMEOUT_MS)) {
			ctl_refusal_report(&call, feed->subject);
			return e;
		}
	}
	return read_rest(feed);
}

/* A ctl_walk_event_f. */
static bool
print_each(void *arg, const struct ctl_event *e)
{
	const struct ctl_args *args = arg;

	return ctl_event_print(e, args->json);
}

/* What read and tail do once they are connected. */
typedef enum err show_f(struct feed *, const struct ctl_args *);

static int
show_stream(const struct ctl_args *args, show_f *show)
{
	struct feed feed = {.stream = args->words[0],
	    .subject = args->subject,
	    .left = -1,
	    .as_json = args->json};
	int status = ctl_filters_read(&feed.filters, args);
	const char *why;

	if (status == EX_OK && !name_check(slice_str(feed.stream), &why))
		status = ctl_text_fail(EX_DATAERR, "%s", why);
	if (status == EX_OK)
		status = ctl_login_open(&feed.http, args);
	if (status == EX_OK)
		status = ctl_http_exit(show(&feed, args));
	ctl_http_close(&feed.http);
	free(feed.filters.query);
	return status;
}

/* A show_f. */
static enum err
show_from_start(struct feed *feed, const struct ctl_args *args)
{
	struct ctl_walk walk = {.http = feed->http,
	    .stream = feed->stream,
	    .filter = feed->filters.query,
	    .from = args->from,
	    .left = args->count,
	    .backwards = args->backwards,
	    .on_event = print_each,
	    .arg = (void *)args};

	if (!args->follow)
		return read_stream(&walk, args->subject, true);
	feed->left = args->count;
	feed->floor = MAX(args->from, 0);
	feed->after = feed->floor - 1;
	return follow_stream(feed);
}

int
ctl_read(const struct ctl_args *args)
{
	if (args->follow && args->backwards)
		return ctl_text_fail(
		    EX_USAGE, "--follow cannot be combined with --backwards");
	return show_stream(args, show_from_start);
}

/* The last few events, which come with the newest first. */
struct last {
	char **lines;
	size_t n;
	int64_t newest; /* its number; -1: there is none */
};

/* A ctl_walk_event_f. */
static bool
collect(void *arg, const struct ctl_event *e)
{
	struct last *l = arg;

	if (l->n == 0)
		l->newest = e->number;
	l->lines = xrealloc(l->lines, (l->n + 1) * sizeof(*l->lines));
	l->lines[l->n++] = xstrndup(e->line.p, e->line.n);
	return true;
}

/* Print them in the order in which they were written, and free them. */
static bool
print_last(struct last *l, bool as_json)
{
	struct ctl_event e;
	bool ok = true;

	while (l->n > 0) {
		l->n--;
		ok = ok && ctl_event_parse(&e, slice_str(l->lines[l->n])) &&
		     ctl_event_print(&e, as_json);
		free(l->lines[l->n]);
	}
	free(l->lines);
	return ok;
}

/* A show_f: the last few, and then, if that is wanted, what comes. */
static enum err
show_last(struct feed *feed, const struct ctl_args *args)
{
	struct last last = {.newest = -1};
	struct ctl_walk walk = {.http = feed->http,
	    .stream = feed->stream,
	    .filter = feed->filters.query,
	    .from = -1,
	    .left = args->count < 0 ? LAST_FEW : args->count,
	    .backwards = true,
	    .on_event = collect,
	    .arg = &last};
	enum err e = read_stream(&walk, args->subject, !args->follow);

	if (!print_last(&last, args->json))
		return ERR_IO;
	if (!args->follow || (e != ERR_OK && e != ERR_NO_STREAM))
		return e;
	feed->from_end = args->count == 0;
	feed->after = last.newest;
	return follow_stream(feed);
}

int
ctl_tail(const struct ctl_args *args)
{
	return show_stream(args, show_last);
}
