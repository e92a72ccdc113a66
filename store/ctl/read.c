#include "config.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/json_string.h"
#include "store/ctl/args.h"
#include "store/ctl/commands.h"
#include "store/ctl/event.h"
#include "store/ctl/http.h"
#include "store/ctl/login.h"
#include "store/ctl/refusal.h"
#include "store/ctl/text.h"
#include "store/events/name.h"

#define LAST_FEW         10
#define PAGE             500
#define PATIENCE_MS      10000
#define USUAL_RETRY_MS   1500
#define LONGEST_RETRY_MS 60000

/* Told of each event.  False: stop. */
typedef bool take_event_f(void *arg, const struct ctl_event *);

/* A walk over the events of a stream. */
struct walk {
	struct ctl_http *http;
	const char *stream, *subject;
	int64_t from; /* -1: the beginning, or the end if backwards */
	int64_t left; /* events at most; -1: all */
	bool backwards;
	take_event_f *take;
	void *arg;

	/* For read_stream(). */
	char *place;  /* where the next page begins: a number, or "head" */
	int64_t page; /* events that the next page may have */
};

static void
go_to(struct walk *w, int64_t number)
{
	free(w->place);
	w->place = xasprintf("%" PRId64, number);
}

/* A ctl_http_line_f.  Should the rest of the page get lost, go on behind it. */
static bool
take_event(void *arg, struct slice line)
{
	struct walk *w = arg;
	struct ctl_event e;

	if (w->left == 0 || line.n == 0)
		return true;
	if (!ctl_event_parse(&e, line) || !w->take(w->arg, &e))
		return false;
	if (w->left > 0)
		w->left--;
	if (w->backwards && e.number == 0)
		w->left = 0;
	else
		go_to(w, w->backwards ? e.number - 1 : e.number + 1);
	return true;
}

/*
 * Go where the last answer's link leads, past all that is hidden.  Only the
 * place is taken from it, since the node may know itself by another address:
 * <http://host/streams/NAME/PLACE/forward/20>; rel="next".  False: there is
 * none.
 */
static bool
follow_link(struct walk *w)
{
	const char *link = ctl_http_header(w->http, "Link"), *p, *end;
	int slashes = 0;

	if (link == NULL || (p = strchr(link, '>')) == NULL)
		return false;
	while (p > link && slashes < 2)
		slashes += *--p == '/';
	end = p;
	while (p > link && p[-1] != '/')
		p--;
	free(w->place);
	w->place = xstrndup(p, (size_t)(end - p));
	return p > link;
}

static enum err
read_page(struct walk *w, struct ctl_call *call)
{
	int64_t n = w->left >= 0 && w->left < w->page ? w->left : w->page;
	char *path = ctl_http_stream(slice_str(w->stream), "/%s/%s/%" PRId64,
	    w->place, w->backwards ? "backward" : "forward", n);
	enum err e;

	call->path = path;
	e = ctl_http_call(w->http, call);
	free(path);
	return e;
}

static enum err
read_pages(struct walk *w, struct ctl_call *call)
{
	enum err e;

	while (w->left != 0) {
		e = read_page(w, call);
		if (e == ERR_OK && !follow_link(w))
			return ERR_OK;
		/* Large events: a page has a limit in bytes, too. */
		if (e == ERR_TOO_LARGE && w->page > 1)
			w->page /= 2;
		else if (e != ERR_OK &&
			 !ctl_http_again(w->http, call, PATIENCE_MS))
			return e;
	}
	return ERR_OK;
}

/*
 * Read events, each once, though the connection may break.  Else the user is
 * told why not, but for a stream that is not there if it need not be.  Returns
 * what ctl_http_call() does, and ERR_IO when take has stopped it.
 */
static enum err
read_stream(struct walk *w, bool need_be)
{
	struct ctl_call call = {
	    .type = "application/x-ndjson", .on_line = take_event, .arg = w};
	enum err e;

	w->page = PAGE;
	if (w->from < 0 && w->backwards)
		w->place = xstrdup("head");
	else
		go_to(w, w->from < 0 ? 0 : w->from);
	e = read_pages(w, &call);
	if (e != ERR_OK && (e != ERR_NO_STREAM || need_be))
		ctl_refusal_report(&call, w->subject);
	free(w->place);
	return e;
}

/* A live feed while it is read, and what the next one is to know of it. */
struct feed {
	struct ctl_http *http;
	const char *stream, *subject;
	int64_t after; /* begin behind this number; -1: with the first event */
	bool from_end; /* begin with what is yet to come, whatever after says */
	bool as_json;
	bool is_word;     /* the message at hand is none of the events */
	int64_t id;       /* of the message at hand */
	int64_t retry_ms; /* what the node wants us to wait after its end */
	bool has_begun;
	bool has_failed; /* output has, or an event */
};

static void
go_behind(struct feed *feed, int64_t number)
{
	feed->after = number;
	feed->from_end = false;
}

/* An event is whole with its line: it counts before the message ends. */
static bool
show_event(struct feed *feed, struct slice data)
{
	struct ctl_event e;

	if (feed->is_word)
		return true;
	feed->has_failed = !ctl_event_parse(&e, data) ||
			   !ctl_event_print(&e, feed->as_json) ||
			   fflush(stdout) != 0;
	if (!feed->has_failed)
		go_behind(feed, e.number);
	return !feed->has_failed;
}

/* A ctl_http_line_f; docs/live-feeds.md has the lines. */
static bool
take_line(void *arg, struct slice line)
{
	struct feed *feed = arg;

	feed->has_begun = true;
	if (slice_starts(line, "data: "))
		return show_event(feed, slice_from(line, 6));
	if (slice_starts(line, "event: "))
		feed->is_word = true;
	else if (slice_starts(line, "id: "))
		json_int(slice_from(line, 4), &feed->id);
	else if (slice_starts(line, "retry: "))
		json_int(slice_from(line, 7), &feed->retry_ms);
	if (line.n > 0 || !feed->is_word)
		return true;
	/* It says how far the feed has come without events for us. */
	go_behind(feed, feed->id);
	feed->is_word = false;
	return true;
}

static enum err
read_feed(struct feed *feed, struct ctl_call *call)
{
	char *path = ctl_http_stream(
	    slice_str(feed->stream), "%s", feed->from_end ? "?after=end" : "");
	char *last = xasprintf("Last-Event-ID: %" PRId64, feed->after);
	enum err e;

	call->path = path;
	call->headers[0] = feed->from_end ? NULL : last;
	feed->is_word = false;
	e = ctl_http_call(feed->http, call);
	free(last);
	free(path);
	return e;
}

/*
 * Print events as they are written.  It ends when the node refuses to go on, or
 * when standard output fails, as ctl_http_call() says; the user has been told
 * why.
 */
static enum err
follow_stream(struct feed *feed)
{
	struct ctl_call call = {
	    .type = "text/event-stream", .on_line = take_line, .arg = feed};
	enum err e;

	feed->retry_ms = USUAL_RETRY_MS;
	fflush(stdout);
	for (;;) {
		e = read_feed(feed, &call);
		if (feed->has_failed)
			return ERR_IO;
		if (e == ERR_OK) {
			if (feed->retry_ms < 0 ||
			    feed->retry_ms >= LONGEST_RETRY_MS)
				feed->retry_ms = USUAL_RETRY_MS;
			clock_sleep_ms(feed->retry_ms);
			continue;
		}
		if (!ctl_http_again(feed->http, &call,
			feed->has_begun ? -1 : PATIENCE_MS)) {
			ctl_refusal_report(&call, feed->subject);
			return e;
		}
	}
}

/* A take_event_f. */
static bool
print_each(void *arg, const struct ctl_event *e)
{
	const struct ctl_args *args = arg;

	return ctl_event_print(e, args->json);
}

static int
open_stream(struct ctl_http **http, const struct ctl_args *args)
{
	const char *why;

	if (!name_check(slice_str(args->words[0]), &why))
		return ctl_text_fail(EX_DATAERR, "%s", why);
	return ctl_login_open(http, args);
}

int
ctl_read(const struct ctl_args *args)
{
	struct walk walk = {.stream = args->words[0],
	    .subject = args->subject,
	    .from = args->from,
	    .left = args->count,
	    .backwards = args->backwards,
	    .take = print_each,
	    .arg = (void *)args};
	int status = open_stream(&walk.http, args);

	if (status != EX_OK)
		return status;
	status = ctl_http_exit(read_stream(&walk, true));
	ctl_http_close(&walk.http);
	return status;
}

/* The last few events, which come with the newest first. */
struct last {
	char **lines;
	size_t n;
	int64_t newest; /* its number; -1: there is none */
};

/* A take_event_f. */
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

/* Show the last few, and then, if that is wanted, what comes. */
static enum err
show_last(struct ctl_http *http, const struct ctl_args *args)
{
	struct last last = {.newest = -1};
	struct walk walk = {.http = http,
	    .stream = args->words[0],
	    .subject = args->subject,
	    .from = -1,
	    .left = args->count < 0 ? LAST_FEW : args->count,
	    .backwards = true,
	    .take = collect,
	    .arg = &last};
	struct feed feed = {.http = http,
	    .stream = args->words[0],
	    .subject = args->subject,
	    .as_json = args->json,
	    .from_end = args->count == 0};
	enum err e = read_stream(&walk, !args->follow);

	if (!print_last(&last, args->json))
		return ERR_IO;
	if (!args->follow || (e != ERR_OK && e != ERR_NO_STREAM))
		return e;
	feed.after = last.newest;
	return follow_stream(&feed);
}

int
ctl_tail(const struct ctl_args *args)
{
	struct ctl_http *http;
	int status = open_stream(&http, args);

	if (status != EX_OK)
		return status;
	status = ctl_http_exit(show_last(http, args));
	ctl_http_close(&http);
	return status;
}
