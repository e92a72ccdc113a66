/*
 * find - rillctl find: the events that a word names, or that a filter matches.
 *
 * The word is looked up wherever it can mean something.  The node does all
 * filtering.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/guid.h"
#include "lib/json/object.h"
#include "lib/json/string.h"
#include "lib/node_client/refusal.h"
#include "lib/shell_word.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/filters.h"
#include "rillctl/client/login.h"
#include "rillctl/client/paging.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/find_everywhere.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/event.h"
#include "store/events/name.h"
#include "store/read/search/search.h"

#define TIMEOUT_MS  10000
#define MAX_SIMILAR SEARCH_MAX_PARTIAL

struct search {
	const struct ctl_args *args;
	struct ctl_http *http;
	const char *what;
	char *filter;      /* as a walk takes it; NULL: there is none */
	bool is_only_feed; /* what names a stream, an index or $all */

	struct ctl_walk walk; /* of the current feed */
	int64_t wanted;       /* the number of a single event */
	int64_t start, last;  /* for the bar; last -1: not known */
	struct ctl_progress progress;

	int64_t found;
	int64_t *positions; /* of the events found, unless is_only_feed */
	size_t capacity;    /* for so many */
	size_t earlier;     /* so many are from earlier feeds, and sorted */
	bool has_feed;      /* one of the feeds exists */
	enum err refusal;   /* of the first that was denied, or is deleted */
	int status;         /* other than EX_OK: the search has ended */
};

static bool
is_over(const struct search *s)
{
	return s->status != EX_OK || s->found == s->args->count;
}

static int
compare_positions(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

static bool
was_printed(const struct search *s, const struct ctl_event *e)
{
	return s->earlier > 0 &&
	       bsearch(&e->position, s->positions, s->earlier,
		   sizeof(*s->positions), compare_positions) != NULL;
}

static void
remember(struct search *s, int64_t position)
{
	if ((size_t)s->found == s->capacity) {
		s->capacity = s->capacity * 2 + 1;
		s->positions =
		    xrealloc(s->positions, s->capacity * sizeof(*s->positions));
	}
	s->positions[s->found] = position;
}

static bool
print_event(struct search *s, const struct ctl_event *e)
{
	if (!s->is_only_feed)
		remember(s, e->position);
	s->found++;
	ctl_progress_end(&s->progress);
	return ctl_event_print(e, s->args->json);
}

/* A feed that is missing, deleted or denied leaves the others to search. */
static void
record_outcome(
    struct search *s, enum err e, const struct ctl_call *call, const char *name)
{
	char *subject;

	ctl_progress_end(&s->progress);
	if (e == ERR_OK || e == ERR_NO_STREAM)
		return;
	if (e != ERR_DENIED && e != ERR_DELETED)
		s->status = ctl_http_exit(e);
	else if (s->refusal == ERR_OK)
		s->refusal = e;
	else
		return;
	subject = e == ERR_INVALID ? NULL : xasprintf("\"%s\"", name);
	fflush(stdout);
	ctl_refusal_report(call, subject);
	free(subject);
}

/* A ctl_walk_event_f.  If the wanted event is left out, a later one comes. */
static bool
print_wanted(void *arg, const struct ctl_event *e)
{
	struct search *s = arg;

	return e->number != s->wanted || print_event(s, e);
}

/* A ctl_walk_page_f. */
static bool
stop_paging(void *arg, int64_t number)
{
	(void)arg;
	(void)number;
	return false;
}

static void
find_numbered(struct search *s, const char *stream, int64_t number)
{
	s->wanted = number;
	s->walk = (struct ctl_walk){.http = s->http,
	    .stream = stream,
	    .filter = s->filter,
	    .from = number,
	    .left = 1,
	    .on_event = print_wanted,
	    .on_page = stop_paging,
	    .arg = s};
	record_outcome(s, ctl_walk_read(&s->walk), &s->walk.call, stream);
}

/* As 7@order-17. */
static void
find_by_number(struct search *s)
{
	struct slice stream = slice_str(s->what);
	int64_t number;

	if (json_int(slice_take(&stream, '@'), &number) && number >= 0 &&
	    stream.n > 0)
		find_numbered(s, stream.p, number);
}

/* The search by id has no filter, so the event is read again through it. */
static void
print_by_id(struct search *s, struct slice line)
{
	struct buf stream = {0};
	struct ctl_event e;

	s->has_feed = true;
	if (!ctl_event_parse(&e, line) ||
	    (s->filter == NULL && !print_event(s, &e))) {
		s->status = EX_IOERR;
		return;
	}
	if (s->filter == NULL)
		return;
	json_unescape(&stream, e.stream.text);
	buf_add_char(&stream, '\0');
	if (buf_failed(&stream))
		s->status = ctl_text_fail(EX_OSERR, "out of memory");
	else
		find_numbered(s, stream.p, e.event_number);
	buf_fini(&stream);
}

static int64_t
int_member(struct json_value object, const char *name)
{
	int64_t n;

	return json_int(json_member(object, name).text, &n) ? n : 0;
}

/* Returns the "from" of the next request; 0: there is none. */
static int64_t
read_id_response(struct search *s, const struct buf *text)
{
	struct json_value response, event;
	struct json_iter events;

	if (!json_parse(&response, buf_slice(text), NULL)) {
		s->status = ctl_text_fail(
		    EX_IOERR, "the node sent something that is not JSON");
		return 0;
	}
	json_iter_init(&events, json_member(response, "events"));
	while (!is_over(s) && json_iter_next(&events, &event))
		print_by_id(s, event.text);
	fflush(stdout);
	ctl_progress_show(&s->progress,
	    (uint64_t)int_member(response, "searched"),
	    (uint64_t)int_member(response, "streams"), (uint64_t)s->found);
	return int_member(response, "from");
}

static enum err
fetch_json(struct search *s, struct ctl_call *call)
{
	enum err e;

	call->type = "application/json";
	do {
		buf_reset(call->text);
		e = ctl_http_call(s->http, call);
	} while (e != ERR_OK && ctl_http_retry(s->http, call, TIMEOUT_MS));
	if (buf_failed(call->text))
		s->status = ctl_text_fail(EX_OSERR, "out of memory");
	return e;
}

static int64_t
fetch_by_id(struct search *s, const char *id, int64_t from)
{
	char *path = from == 0
			 ? xasprintf("/events/%s", id)
			 : xasprintf("/events/%s?from=%" PRId64, id, from);
	struct buf text = {0};
	struct ctl_call call = {.path = path, .text = &text};
	const enum err e = fetch_json(s, &call);

	from = e == ERR_OK && !is_over(s) ? read_id_response(s, &text) : 0;
	if (from == 0)
		record_outcome(s, e, &call, id);
	buf_fini(&text);
	free(path);
	return from;
}

static void
find_by_id(struct search *s)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid id;
	int64_t from = 0;

	if (is_over(s) || !guid_parse(&id, slice_str(s->what)))
		return;
	guid_print(text, &id);
	do
		from = fetch_by_id(s, text, from);
	while (from > 0 && !is_over(s) && !ctl_progress_is_to_stop());
	ctl_progress_end(&s->progress);
	if (from > 0 && !is_over(s))
		s->status = ctl_text_fail(
		    EX_TEMPFAIL, "stopped before all streams were searched");
}

/* A ctl_walk_event_f. */
static bool
print_once(void *arg, const struct ctl_event *e)
{
	struct search *s = arg;

	if (!was_printed(s, e))
		return print_event(s, e);
	/* It does not count. */
	if (s->walk.left > 0)
		s->walk.left++;
	return true;
}

/* A ctl_walk_event_f. */
static bool
record_last(void *arg, const struct ctl_event *e)
{
	struct search *s = arg;

	s->last = e->number;
	return true;
}

/* If this fails, so will the scan, which then says why. */
static void
measure_feed(struct search *s)
{
	struct ctl_walk walk = {.http = s->http,
	    .stream = s->walk.stream,
	    .from = -1,
	    .left = 1,
	    .backwards = true,
	    .on_event = record_last,
	    .on_page = stop_paging,
	    .arg = s};

	s->last = 0;
	ctl_walk_read(&walk);
}

static void
show_progress(struct search *s, int64_t number)
{
	int64_t done, all;

	if (s->last < 0)
		measure_feed(s);
	if (s->args->backwards) {
		all = s->start < 0 || s->start > s->last ? s->last : s->start;
		done = all - number;
	} else {
		all = s->last - s->start;
		done = number - s->start;
	}
	ctl_progress_show(&s->progress, done < 0 ? 0 : (uint64_t)done,
	    all < 0 ? 0 : (uint64_t)all, (uint64_t)s->found);
}

/* A ctl_walk_page_f. */
static bool
next_page(void *arg, int64_t number)
{
	struct search *s = arg;

	if (fflush(stdout) != 0) {
		s->status = EX_IOERR;
		return false;
	}
	if (isatty(STDERR_FILENO) == 1)
		show_progress(s, number);
	if (ctl_progress_is_to_stop())
		s->status = EX_TEMPFAIL;
	return s->status == EX_OK;
}

static void
print_resume_hint(const struct ctl_walk *walk)
{
	char *name = shell_word_quote(walk->stream);

	fflush(stdout);
	ctl_text_fail(0,
	    "stopped; to continue, run find %s --from %" PRId64
	    " with the same options",
	    name, walk->from);
	free(name);
}

static void
scan_feed(struct search *s, const char *name)
{
	const struct ctl_args *args = s->args;
	enum err e;

	s->walk = (struct ctl_walk){.http = s->http,
	    .stream = name,
	    .filter = s->filter,
	    .from = args->from,
	    .left = args->count < 0 ? -1 : args->count - s->found,
	    .backwards = args->backwards,
	    .on_event = print_once,
	    .on_page = next_page,
	    .arg = s};
	s->start = args->from < 0 && !args->backwards ? 0 : args->from;
	s->last = -1;
	e = ctl_walk_read(&s->walk);
	s->has_feed = s->has_feed || e == ERR_OK;
	record_outcome(s, e, &s->walk.call, name);
	if (s->status == EX_TEMPFAIL ||
	    (s->status == EX_UNAVAILABLE && s->walk.from != s->start))
		print_resume_hint(&s->walk);
}

/* prefix: that of an index, or none. */
static void
find_in_feed(struct search *s, const char *prefix, const char *rest)
{
	char *name = xasprintf("%s%s", prefix, rest);
	const char *why;

	if (!s->is_only_feed && s->found > 0) {
		s->earlier = (size_t)s->found;
		qsort(s->positions, s->earlier, sizeof(*s->positions),
		    compare_positions);
	}
	if (!is_over(s) && name_check(slice_str(name), &why))
		scan_feed(s, name);
	free(name);
}

/* NULL: the node is of a version without this path, or it has failed. */
static json_t *
fetch_document(struct search *s, const char *path)
{
	struct buf text = {0};
	struct ctl_call call = {.path = path, .text = &text};
	const enum err e = fetch_json(s, &call);
	json_t *document =
	    e == ERR_OK ? json_loadb(text.p, text.n, 0, NULL) : NULL;

	record_outcome(s, e, &call, s->what);
	buf_fini(&text);
	return document;
}

static void
find_in_index(struct search *s, const char *lookup)
{
	char *filter = s->filter, *escaped = ctl_http_escape(slice_str(lookup));

	s->filter = xasprintf("%s%cindex=%s", filter == NULL ? "" : filter,
	    filter == NULL ? '?' : '&', escaped);
	find_in_feed(s, "", "$all");
	free(s->filter);
	free(escaped);
	s->filter = filter;
}

/* The feeds that have the text as their whole name have been read. */
static void
find_in_results(struct search *s, const json_t *results)
{
	const json_t *result;
	const char *name;
	size_t i;

	json_array_foreach(results, i, result) {
		name = object_text(result, "streamId");
		if (object_has_text(result, "kind", "index"))
			find_in_index(s, object_text(result, "index"));
		else if (object_flag(result, "exact") &&
			 strcmp(name + (!object_has_text(
					    result, "kind", "stream") &&
						   strchr(name, '-') != NULL
					       ? strcspn(name, "-") + 1
					       : 0),
			     s->what) != 0)
			find_in_feed(s, "", name);
	}
}

static bool
has_no_lead(const struct search *s)
{
	return !s->has_feed && s->found == 0 && s->refusal == ERR_OK &&
	       !is_over(s);
}

static void
find_in_similar(struct search *s, const json_t *streams)
{
	const json_t *stream;
	size_t i;

	if (json_array_size(streams) > 0)
		ctl_text_fail(0,
		    "no exact match; showing up to %d streams whose names "
		    "contain \"%s\"",
		    MAX_SIMILAR, s->what);
	json_array_foreach(streams, i, stream) {
		find_in_feed(s, "", object_text(stream, "streamId"));
	}
}

/* Up to the first page that has any. */
static void
scan_names(struct search *s, const char *escaped)
{
	char *path = xasprintf(
	    "/streams?system=false&count=%d&contains=%s", MAX_SIMILAR, escaped);
	const char *next;
	json_t *page;

	while (path != NULL && has_no_lead(s) && !ctl_progress_is_to_stop()) {
		page = fetch_document(s, path);
		find_in_similar(s, json_object_get(page, "streams"));
		next = strstr(
		    object_text(
			json_array_get(json_object_get(page, "links"), 1),
			"uri"),
		    "/streams?");
		free(path);
		path = next != NULL ? xstrdup(next) : NULL;
		json_decref(page);
	}
	free(path);
}

/* The id in a stream's name, a tag's or field's value; else part of a name. */
static void
find_related(struct search *s)
{
	char *escaped = ctl_http_escape(slice_str(s->what)),
	     *path = xasprintf("/search?q=%s", escaped);
	json_t *found = is_over(s) ? NULL : fetch_document(s, path);

	find_in_results(s, json_object_get(found, "results"));
	if (has_no_lead(s))
		find_in_similar(s, json_object_get(found, "results"));
	if (found != NULL)
		scan_names(s, escaped);
	json_decref(found);
	free(escaped);
	free(path);
}

static int
report_nothing(const struct search *s)
{
	if (s->refusal != ERR_OK)
		return ctl_http_exit(s->refusal);
	if (s->has_feed || s->filter != NULL)
		return ctl_text_fail(EX_NOINPUT, "no event of \"%s\" matches%s",
		    s->what,
		    s->args->contains.n == 0 || s->args->nwords > 0
			? ""
			: "; --everywhere also searches metadata, names, "
			  "hidden events and system streams");
	return ctl_text_fail(EX_NOINPUT, "found no %s \"%s\"",
	    s->is_only_feed ? "stream or index"
			    : "event, stream, tag or correlation id",
	    s->what);
}

static int
search_everywhere(struct search *s)
{
	ctl_progress_take_long();
	if (!s->is_only_feed) {
		find_by_number(s);
		find_by_id(s);
	}
	find_in_feed(s, "", s->what);
	if (!s->is_only_feed) {
		find_in_feed(s, "$tag-", s->what);
		find_in_feed(s, "$bc-", s->what);
		find_related(s);
	}
	return is_over(s) || s->found > 0 ? s->status : report_nothing(s);
}

static int
read_search(struct search *s)
{
	const struct ctl_args *args = s->args;
	struct ctl_filters filters;
	int status = ctl_filters_read(&filters, args);
	const char *why;

	s->filter = filters.query;
	if (status != EX_OK)
		return status;
	if (args->nwords == 0 && s->filter == NULL)
		return ctl_text_fail(EX_USAGE,
		    "say what to find, or give --type, --since, --until, "
		    "--contains or --where");
	s->what = args->nwords == 0 ? "$all" : args->words[0];
	s->is_only_feed = s->what[0] == '$' || args->from >= 0;
	if (!name_check(slice_str(s->what), &why))
		return ctl_text_fail(EX_DATAERR, "%s", why);
	return EX_OK;
}

int
ctl_find(const struct ctl_args *args)
{
	struct search s = {.args = args, .progress.what = "found"};
	int status;

	if (args->everywhere != NULL)
		return ctl_find_everywhere(args);
	if ((status = read_search(&s)) == EX_OK)
		status = ctl_login_open(&s.http, args);
	if (status == EX_OK) {
		status = args->count == 0 ? EX_OK : search_everywhere(&s);
		ctl_http_close(&s.http);
	}
	free(s.positions);
	free(s.filter);
	return status;
}
