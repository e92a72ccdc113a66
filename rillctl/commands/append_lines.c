/*
 * append_lines - rillctl append --lines.
 *
 * An event without an id gets one that follows from the run's id, its ordinal
 * in the input and its content, so that a run can be repeated.  The run's id is
 * that of --id, or follows from the identity of unchanged files, or for a pipe
 * is random: the same lines from a pipe may well be new events.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/encoding.h"
#include "lib/guid.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/slice.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/event.h"

#define MAX_MIB      128 /* the largest event, in Base64 */
#define PIECE        65536
#define MAX_QUOTED   60 /* bytes of a name in a message */
#define BATCH_EVENTS 1000
#define FULL_BYTES   ((size_t)1 << 20)
#define TIMEOUT_MS   10000
#define NO_STREAM    (-1)
#define LINGER_MS    20  /* for more events, before a batch is sent */
#define IDLE_MS      250 /* between checks for an interrupt */

#define AS_DATA      "to append each line as an event's data, add --type TYPE"
#define ONE_PER_LINE "to get one value per line, use jq -c . or jq -c '.[]'"

/* A file or a pipe, read line by line in bounded memory. */
struct lines {
	const char *name; /* for messages */
	struct stat st;
	uint64_t number;   /* of the last line */
	uint64_t consumed; /* bytes up to its end */

	int fd;
	off_t start;
	struct buf bytes;
	size_t at, searched; /* in bytes: the next line; no LF before here */
	bool is_at_end;
};

enum lines_result {
	LINES_LINE,
	LINES_IDLE, /* none by the deadline, or the user wants an end */
	LINES_END,
	LINES_TOO_LONG, /* this and the next have been reported */
	LINES_UNREADABLE
};

static void
lines_close(struct lines *l)
{
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
	buf_fini(&l->bytes);
}

/* "-" is standard input.  False: it was reported, and needs no closing. */
static bool
lines_open(struct lines *l, const char *path)
{
	*l = (struct lines){.name = ctl_input_name(path),
	    .fd = strcmp(path, "-") == 0
		      ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
		      : open(path, O_RDONLY | O_CLOEXEC)};
	if (l->fd < 0 || fstat(l->fd, &l->st) != 0) {
		ctl_text_fail(0, "%s: %s", l->name, strerror(errno));
		lines_close(l);
		return false;
	}
	l->start = lseek(l->fd, 0, SEEK_CUR);
	if (isatty(l->fd) == 1)
		fputs("Type one line of JSON per event, then press Ctrl-D:\n",
		    stderr);
	return true;
}

static bool
split_line(struct lines *l, struct slice *line)
{
	struct slice all = buf_slice(&l->bytes);
	size_t end;

	if (l->at == all.n)
		return false;
	end = l->searched + slice_find(slice_from(all, l->searched), '\n');
	l->searched = end;
	if (end == all.n && !l->is_at_end)
		return false;
	*line = slice(all.p + l->at, end - l->at);
	end += end < all.n;
	l->consumed += end - l->at;
	l->at = l->searched = end;
	l->number++;
	return true;
}

static bool
await_input(const struct lines *l, int64_t deadline_ms)
{
	struct pollfd p = {.fd = l->fd, .events = POLLIN};
	int64_t ms = deadline_ms - clock_mono_ms();

	return poll(&p, 1, ms < 0 ? 0 : (int)ms) == 1 &&
	       !ctl_progress_is_to_stop();
}

/* LINES_LINE: there may be one now. */
static enum lines_result
read_more(struct lines *l)
{
	char *space;
	ssize_t n;

	if (l->at > 0)
		memmove(l->bytes.p, l->bytes.p + l->at, l->bytes.n - l->at);
	l->bytes.n -= l->at;
	l->searched -= l->at;
	l->at = 0;
	if (l->bytes.n > (size_t)MAX_MIB << 20)
		return (enum lines_result)ctl_text_fail(LINES_TOO_LONG,
		    "%s, line %" PRIu64 ": longer than the limit of %d MiB",
		    l->name, l->number + 1, MAX_MIB);
	if ((space = buf_room(&l->bytes, PIECE)) == NULL)
		return (enum lines_result)ctl_text_fail(
		    LINES_UNREADABLE, "out of memory");
	if ((n = read(l->fd, space, PIECE)) < 0)
		return errno == EAGAIN || errno == EINTR
			   ? LINES_IDLE
			   : (enum lines_result)ctl_text_fail(LINES_UNREADABLE,
				 "%s: %s", l->name, strerror(errno));
	buf_end(&l->bytes, space + n);
	l->is_at_end = n == 0;
	return LINES_LINE;
}

/*
 * The next line without its LF, borrowed until the next call.  deadline_ms is
 * of clock_mono_ms(), and applies only when input has to be waited for.
 */
static enum lines_result
lines_next(struct lines *l, int64_t deadline_ms, struct slice *line)
{
	enum lines_result result = LINES_LINE;

	while (result == LINES_LINE && !split_line(l, line)) {
		if (l->is_at_end)
			return LINES_END;
		result =
		    await_input(l, deadline_ms) ? read_more(l) : LINES_IDLE;
	}
	return result;
}

/*
 * With a type, the line is the event's data.  Without one, it is an object such
 * as `rillctl read --json` prints.  Either way its JSON is kept byte for byte.
 */
struct line_event {
	const char *type; /* or NULL */
	struct json_value value;
	bool has_id;
	struct guid id;
};

/* What the node accepts, and what it adds when the event is read. */
static const char *const members[] = {"eventType", "data", "eventId",
    "metadata", "dataBase64", "metadataBase64", "isJson", "streamId",
    "eventNumber", "number", "position", "updated", "link", "isRedacted",
    "sentAsJson", "messageId", "orderKey"};

/* Files that were joined have a byte order mark at the start of each. */
static struct slice
content_of(struct slice line)
{
	return slice_trim(encoding_skip_bom(line));
}

/* Whether it has nothing but blanks and a byte order mark. */
static bool
is_blank_line(struct slice line)
{
	return content_of(line).n == 0;
}

static char *
explain_syntax(struct slice line, const struct json_fault *error)
{
	const char *why = encoding_why(encoding_of(line));

	if (why != NULL)
		return xstrdup(why);
	if (error->at >= line.n && error->want != JSON_WANT_STRING)
		return xstrdup("the line ends in the middle of a JSON "
			       "value; " ONE_PER_LINE);
	if (error->want == JSON_WANT_END && error->at > 0 &&
	    line.p[error->at - 1] == '\r')
		return xstrdup("lines must end with LF or CRLF, not CR alone; "
			       "convert them with tr '\\r' '\\n'");
	if (error->want == JSON_WANT_END &&
	    (line.p[error->at] == '{' || line.p[error->at] == '['))
		return xstrdup("it has more than one value; " ONE_PER_LINE);
	return xasprintf("not valid JSON at byte %zu: %s", error->at + 1,
	    json_syntax_error(line, error));
}

static bool
is_known(struct slice name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(members); i++)
		if (json_name_is(name, members[i]))
			return true;
	return false;
}

static char *
explain_missing_type(struct json_value object)
{
	if (json_member(object, "stream").kind == JSON_KIND_STRING &&
	    json_member(object, "number").kind == JSON_KIND_NUMBER)
		return xstrdup("this is a line of an export; load it with "
			       "\"rillctl import\"");
	return xstrdup("it has no \"eventType\"; " AS_DATA);
}

static bool
parse_id(struct guid *id, struct json_value v)
{
	struct buf text = {0};
	bool is = v.kind == JSON_KIND_STRING;

	if (is)
		json_unescape(&text, v.text);
	is = is && !buf_failed(&text) && guid_parse(id, buf_slice(&text)) &&
	     !guid_is_zero(id);
	buf_fini(&text);
	return is;
}

/* The node would ignore an unknown member, and its value would be lost. */
static char *
check_object(struct line_event *e)
{
	struct json_value v, type = {0}, id = {0};
	struct slice name, unknown = slice(NULL, 0);
	struct json_iter it;

	json_iter_init(&it, e->value);
	while (json_iter_member(&it, &name, &v))
		if (json_name_is(name, "eventType"))
			type = v;
		else if (json_name_is(name, "eventId"))
			id = v;
		else if (unknown.p == NULL && !is_known(name))
			unknown = json_utf8_prefix(name, MAX_QUOTED);
	if (type.kind == JSON_KIND_NULL)
		return explain_missing_type(e->value);
	if (type.kind != JSON_KIND_STRING || slice_is(type.text, "\"\""))
		return xstrdup(
		    "\"eventType\" must be a string that is not empty");
	if (unknown.p != NULL)
		return xasprintf("an event has no member \"%.*s\"; put it into "
				 "\"data\" or \"metadata\", or " AS_DATA,
		    (int)unknown.n, unknown.p);
	e->has_id = id.kind != JSON_KIND_NULL;
	return !e->has_id || parse_id(&e->id, id)
		   ? NULL
		   : xstrdup("\"eventId\" is not a UUID");
}

/*
 * Check a line that is not blank; the event borrows it.  Returns NULL, or what
 * is wrong, which the caller frees.
 */
static char *
parse_line(struct line_event *e, struct slice line, const char *type)
{
	struct json_fault error;

	*e = (struct line_event){.type = type};
	line = encoding_skip_bom(line);
	if (!json_parse(&e->value, line, &error))
		return explain_syntax(line, &error);
	if (type != NULL)
		return NULL;
	if (e->value.kind == JSON_KIND_OBJECT)
		return check_object(e);
	return xstrdup(e->value.kind == JSON_KIND_ARRAY
			   ? "an array is not an event; " ONE_PER_LINE
			   : "it is not an object; " AS_DATA);
}

/* The node takes null for no data, so that word goes in Base64. */
static void
print_as_data(struct buf *b, const struct line_event *e)
{
	buf_add_str(b, "{\"eventType\":");
	json_quote(b, slice_str(e->type));
	buf_add_str(b, ",\"isJson\":true,\"data\":");
	buf_add_slice(b, e->value.text);
	if (e->value.kind == JSON_KIND_NULL)
		buf_add_str(b, ",\"dataBase64\":\"bnVsbA==\"");
}

/* Add it as a line of application/x-ndjson.  id is used if it has none. */
static void
print_line(struct buf *b, const struct line_event *e, const struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	if (e->type != NULL)
		print_as_data(b, e);
	else
		buf_add(b, e->value.text.p, e->value.text.n - 1);
	if (!e->has_id) {
		guid_print(text, id);
		buf_printf(b, ",\"eventId\":\"%s\"", text);
	}
	buf_add_str(b, "}\n");
}

/* Events for one stream, many in each request. */
struct batch {
	struct ctl_http *http;
	const char *stream;
	int64_t expected;     /* for the next event, as ES-ExpectedVersion */
	struct buf body;      /* the caller adds each event's line */
	size_t n;             /* events that wait */
	bool has_foreign_ids; /* the input has some */

	/* Out: */
	uint64_t written, skipped; /* skipped: the stream knew their ids */
	bool has_hidden;           /* it no longer shows one of the skipped */
	bool has_unchecked;        /* some of those could not be read */
	int64_t version;           /* of the stream; -1: none, or not known */
	uint64_t failed_line; /* of the first event that was not confirmed */
	bool is_in_doubt;     /* it and those after it may be written */
	struct ctl_call call; /* says why */

	struct {
		size_t end; /* in body */
		uint64_t line;
		struct guid id;
	} events[BATCH_EVENTS];
	size_t max; /* events in the next request */
};

/* Count what was added to the body as an event.  True: it is time to send. */
static bool
batch_add(struct batch *b, uint64_t line, const struct guid *id)
{
	b->events[b->n].id = *id;
	b->events[b->n].end = b->body.n;
	b->events[b->n++].line = line;
	return b->n == BATCH_EVENTS || b->body.n >= FULL_BYTES;
}

/* A ctl_http_line_f. */
static bool
record_version(void *arg, struct slice line)
{
	struct batch *b = arg;
	struct ctl_event e;

	if (line.n > 0 && ctl_event_parse(&e, line))
		b->version = e.number;
	return true;
}

/* For an input without events, to which the node gives no answer. */
static void
ask_version(struct batch *b)
{
	char *path = ctl_http_stream(slice_str(b->stream), "/head/backward/1");
	struct ctl_call call = {.path = path,
	    .type = CTL_HTTP_LINES,
	    .on_line = record_version,
	    .arg = b};

	ctl_http_call(b->http, &call);
	free(path);
}

/* The batch's events from next to end, which a page has yet to show. */
struct awaited {
	const struct batch *batch;
	size_t next, end;
};

/* A ctl_http_line_f. */
static bool
match_event(void *arg, struct slice line)
{
	struct awaited *a = arg;
	struct json_value event;
	struct guid id;

	if (a->next < a->end && json_parse(&event, line, NULL) &&
	    parse_id(&id, json_member(event, "eventId")) &&
	    guid_cmp(&id, &a->batch->events[a->next].id) == 0)
		a->next++;
	return true;
}

/*
 * Look for n skipped events, from the batch's index at and the stream's number
 * first on.  False: they are not there in a row, so fewer must be sent.  A
 * writer who may not read learns only whether the last one was scavenged.
 */
static bool
check_skipped(struct batch *b, size_t at, size_t n, int64_t first)
{
	const bool is_scavenged =
	    ctl_http_header(b->http, "ES-Position") == NULL;
	struct awaited a = {b, at, at + n};
	char *path = ctl_http_stream(
	    slice_str(b->stream), "/%" PRId64 "/forward/%zu", first, n);
	struct ctl_call call = {.path = path,
	    .type = CTL_HTTP_LINES,
	    .headers = {"ES-ResolveLinkTos: false"},
	    .on_line = match_event,
	    .arg = &a};
	const enum err e = ctl_http_call(b->http, &call);

	free(path);
	if (a.next == a.end)
		return true;
	if (e == ERR_OK && n > 1)
		return false;
	if (e == ERR_OK || e == ERR_NO_STREAM || e == ERR_DELETED ||
	    is_scavenged)
		b->has_hidden = true;
	else
		b->has_unchecked = true;
	return true;
}

/*
 * Location is .../streams/NAME/5, the first of the n events from index at on.
 * ERR_TOO_LARGE: see check_skipped().
 */
static enum err
count_accepted(struct batch *b, size_t at, size_t n)
{
	const char *current = ctl_http_header(b->http, "ES-CurrentVersion");
	const char *location = ctl_http_header(b->http, "Location");
	const char *slash = location == NULL ? NULL : strrchr(location, '/');
	int64_t first, last;

	if (slash == NULL || !json_int(slice_str(slash + 1), &first) ||
	    first < 0 || first > INT64_MAX - BATCH_EVENTS) {
		snprintf(b->call.why, sizeof(b->call.why),
		    "%s responds, but it is not a Rill node",
		    ctl_http_node(b->http));
		return ERR_UNAVAILABLE;
	}
	last = first + (int64_t)n - 1;
	if (current == NULL || !json_int(slice_str(current), &b->version))
		b->version = last;
	if (!ctl_append_was_retry(b->http))
		b->written += n;
	else if (b->has_hidden || check_skipped(b, at, n, first))
		b->skipped += n;
	else
		return ERR_TOO_LARGE;
	if (b->expected >= NO_STREAM)
		b->expected = last;
	b->is_in_doubt = false;
	return ERR_OK;
}

static enum err
post_events(struct batch *b, size_t first, size_t n)
{
	char *path = ctl_http_stream(slice_str(b->stream), "%s", ""),
	     header[60];
	size_t start = first == 0 ? 0 : b->events[first - 1].end;
	struct ctl_call *call = &b->call;
	enum err e;

	snprintf(header, sizeof(header), "ES-ExpectedVersion: %" PRId64,
	    b->expected);
	*call = (struct ctl_call){.path = path,
	    .body =
		slice(b->body.p + start, b->events[first + n - 1].end - start),
	    .headers = {"Content-Type: " CTL_HTTP_LINES, header}};
	do {
		e = ctl_http_call(b->http, call);
		if (e == ERR_UNAVAILABLE && call->cause == CTL_HTTP_OTHER)
			b->is_in_doubt = true;
	} while (e != ERR_OK && ctl_http_retry(b->http, call, TIMEOUT_MS));
	call->path = call->headers[1] = NULL;
	free(path);
	return e == ERR_OK ? count_accepted(b, first, n) : e;
}

static bool
may_be_about_one(enum err e)
{
	return e == ERR_INVALID || e == ERR_TOO_LARGE || e == ERR_WRONG_VERSION;
}

/*
 * A request that the node refuses is halved until the offending event is alone.
 * So all events before that one are written, even if an earlier run wrote some
 * of them, or the node accepts less at once.  Fails as ctl_http_call(), and
 * prints nothing.
 */
static enum err
post_batch(struct batch *b)
{
	enum err e = ERR_OK;
	size_t done = 0, n;

	while (done < b->n) {
		n = MIN(b->n - done, b->max);
		if ((e = post_events(b, done, n)) == ERR_OK) {
			done += n;
			if (b->max < BATCH_EVENTS)
				b->max += b->max / 4 + 1;
		} else if (n > 1 && may_be_about_one(e)) {
			b->max = n / 2;
		} else {
			b->failed_line = b->events[done].line;
			break;
		}
	}
	b->n = 0;
	buf_reset(&b->body);
	return e;
}

struct load {
	const struct ctl_args *args;
	struct batch batch;
	struct ctl_progress progress;
	struct guid id;
	struct buf name; /* that an id is made from */
	bool has_pipe;

	bool is_checking; /* nothing is sent */
	struct lines lines;
	uint64_t nevents;
	uint64_t size, done; /* bytes of all files; of the earlier ones */
	int64_t send_by_ms;
	uint64_t failed_line; /* the first that is not written */
};

static void
show_progress(struct load *l)
{
	ctl_progress_show(&l->progress, l->done + l->lines.consumed,
	    l->has_pipe ? 0 : l->size,
	    l->is_checking ? l->nevents : l->batch.written + l->batch.skipped);
}

/* The node counts lines and events from the start of the request. */
static void
drop_location(char *why)
{
	char *line = strstr(why, "Line 1, column 1: ");
	size_t n = strlen("Line 1, column 1: ");

	if (line != NULL)
		memmove(line, line + n, strlen(line + n) + 1);
}

static int
send_batch(struct load *l)
{
	enum err e = post_batch(&l->batch);
	char *subject;

	if (e == ERR_OK) {
		show_progress(l);
		return EX_OK;
	}
	ctl_progress_end(&l->progress);
	l->failed_line = l->batch.failed_line;
	subject = xasprintf("%s, line %" PRIu64, l->lines.name, l->failed_line);
	drop_location(l->batch.call.why);
	ctl_refusal_report(&l->batch.call,
	    e == ERR_INVALID || e == ERR_TOO_LARGE ? subject
						   : l->args->subject);
	free(subject);
	return ctl_http_exit(e);
}

static int
add_event(struct load *l, const struct line_event *e)
{
	struct guid id = e->id;

	if (!e->has_id) {
		buf_reset(&l->name);
		buf_add(&l->name, &l->id, sizeof(l->id));
		buf_printf(&l->name, "%" PRIu64 "\n%s\n%s\n", l->nevents,
		    l->batch.stream, e->type == NULL ? "" : e->type);
		buf_add_slice(&l->name, e->value.text);
		guid_from_name(&id, buf_slice(&l->name));
	}
	l->batch.has_foreign_ids |= e->has_id;
	print_line(&l->batch.body, e, &id);
	if (buf_failed(&l->name) || buf_failed(&l->batch.body))
		return ctl_text_fail(EX_OSERR, "out of memory");
	if (l->batch.n == 0)
		l->send_by_ms = clock_mono_ms() + LINGER_MS;
	if (batch_add(&l->batch, l->lines.number, &id))
		return send_batch(l);
	return EX_OK;
}

static int
load_line(struct load *l, struct slice line)
{
	struct line_event e;
	char *why;

	if (is_blank_line(line))
		return EX_OK;
	if ((why = parse_line(&e, line, l->args->type)) != NULL) {
		ctl_progress_end(&l->progress);
		ctl_text_fail(0, "%s, line %" PRIu64 ": %s", l->lines.name,
		    l->lines.number, why);
		free(why);
		return EX_DATAERR;
	}
	l->nevents++;
	if (!l->is_checking)
		return add_event(l, &e);
	if (l->nevents % BATCH_EVENTS == 0)
		show_progress(l);
	return EX_OK;
}

/* Returns at the input's end or at an error; some events may still wait. */
static int
load_lines(struct load *l)
{
	enum lines_result result;
	struct slice line;
	int status = EX_OK;

	while (status == EX_OK) {
		l->failed_line = l->lines.number + 1;
		result = lines_next(&l->lines,
		    l->batch.n > 0 ? l->send_by_ms : clock_mono_ms() + IDLE_MS,
		    &line);
		if (result == LINES_LINE)
			status = load_line(l, line);
		else if (result == LINES_END)
			break;
		else if (result != LINES_IDLE)
			status =
			    result == LINES_TOO_LONG ? EX_DATAERR : EX_IOERR;
		else if (ctl_progress_is_to_stop())
			status = EX_TEMPFAIL;
		else if (!l->is_checking)
			status = send_batch(l);
	}
	return status;
}

static int
load_file(struct load *l, const char *path)
{
	int status, sent = EX_OK;

	l->failed_line = 1;
	if (!lines_open(&l->lines, path))
		return EX_NOINPUT;
	status = load_lines(l);
	if (l->batch.n > 0 && status != EX_OSERR)
		sent = send_batch(l);
	if (l->is_checking) /* standard input will be read again */
		lseek(l->lines.fd, l->lines.start, SEEK_SET);
	l->done += l->lines.consumed;
	lines_close(&l->lines);
	return sent != EX_OK ? sent : status;
}

/* NULL: there are no more. */
static const char *
path_at(const struct ctl_args *args, size_t i)
{
	if (i + 1 < args->nwords)
		return args->words[i + 1];
	return i == 0 ? "-" : NULL;
}

static int
stat_input(const char *path, struct stat *st)
{
	return strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, st)
				      : stat(path, st);
}

/* A pipe can be read only once, so it is checked as it is written. */
static int
load_files(struct load *l, bool is_checking)
{
	int status = EX_OK;
	const char *path;
	struct stat st;
	size_t i;

	l->is_checking = is_checking;
	l->progress = (struct ctl_progress){
	    .what = is_checking ? "lines checked" : "events"};
	l->nevents = l->done = 0;
	for (i = 0; status == EX_OK && (path = path_at(l->args, i)) != NULL;
	     i++)
		if (!is_checking || stat_input(path, &st) != 0 ||
		    S_ISREG(st.st_mode) || S_ISDIR(st.st_mode))
			status = load_file(l, path);
	ctl_progress_end(&l->progress);
	return status;
}

static void
identify_input(struct load *l)
{
	const char *path;
	struct stat st;
	size_t i;

	for (i = 0; (path = path_at(l->args, i)) != NULL; i++) {
		if (stat_input(path, &st) != 0 || !S_ISREG(st.st_mode)) {
			l->has_pipe = true;
			continue;
		}
		l->size += (uint64_t)st.st_size;
		buf_printf(&l->name, "%ju %jd %jd.%ld\n", (uintmax_t)st.st_ino,
		    (intmax_t)st.st_size, (intmax_t)st.st_mtim.tv_sec,
		    st.st_mtim.tv_nsec);
	}
	if (l->args->id != NULL)
		guid_parse(&l->id, slice_str(l->args->id));
	else if (l->has_pipe || buf_failed(&l->name))
		guid_random(&l->id);
	else
		guid_from_name(&l->id, buf_slice(&l->name));
}

static void
report_failure(const struct load *l)
{
	const struct batch *b = &l->batch;
	uint64_t n = b->written + b->skipped;
	char id[GUID_TEXT_LEN + 1];

	if (n == 0 && !b->is_in_doubt) {
		ctl_text_fail(0, "nothing was written");
		return;
	}
	guid_print(id, &l->id);
	ctl_text_fail(0,
	    "%" PRIu64 " event%s before line %" PRIu64 " of %s %s %s; %s", n,
	    n == 1 ? "" : "s", l->failed_line, l->lines.name,
	    n == 1 ? "is" : "are",
	    b->has_hidden || b->has_unchecked ? "written or skipped"
					      : "in the stream",
	    b->is_in_doubt ? "some from that line on may be too"
			   : "nothing was written from that line on");
	ctl_text_fail(0,
	    "to continue, repeat the command on the whole input with --id %s; "
	    "nothing is then written twice",
	    id);
}

static void
print_result(const struct load *l)
{
	const struct batch *b = &l->batch;

	if (l->args->json) {
		printf("{\"written\":%" PRIu64 ",\"skipped\":%" PRIu64
		       ",\"currentVersion\":%" PRId64 "}\n",
		    b->written, b->skipped, b->version);
		return;
	}
	printf("%" PRIu64 " event%s written", b->written,
	    b->written == 1 ? "" : "s");
	if (b->skipped > 0)
		printf(", %" PRIu64 " %s", b->skipped,
		    b->has_hidden || b->has_unchecked
			? "skipped"
			: "already in the stream");
	putchar('\n');
}

int
ctl_append_lines(const struct ctl_args *args)
{
	struct load l = {.args = args,
	    .batch = {.stream = args->words[0],
		.expected = args->expect,
		.version = NO_STREAM,
		.max = BATCH_EVENTS}};
	int status = ctl_login_open(&l.batch.http, args);

	if (status != EX_OK)
		return status;
	identify_input(&l);
	if ((status = load_files(&l, true)) == EX_OK) {
		ctl_progress_take_long();
		status = load_files(&l, false);
	}
	if (status == EX_OK && l.nevents == 0)
		ask_version(&l.batch);
	if (status == EX_OK)
		print_result(&l);
	else
		report_failure(&l);
	if (status == EX_OK && l.batch.has_hidden)
		status = ctl_text_fail(EX_DATAERR,
		    "the stream remembers the ids of skipped events, but no "
		    "longer shows all of those; bring them back with "
		    "`rillctl restore URL --stream NAME`, or %s",
		    l.batch.has_foreign_ids
			? "leave out their \"eventId\""
			: "append all lines anew, with a new UUID as --id");
	buf_fini(&l.batch.body);
	ctl_http_close(&l.batch.http);
	buf_fini(&l.name);
	return status;
}
