#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/json/string.h"
#include "rillctl/commands/append_batch.h"
#include "rillctl/terminal/event.h"

#define FULL_BYTES ((size_t)1 << 20)
#define TIMEOUT_MS 10000
#define NO_STREAM  (-1)

/* A ctl_http_line_f. */
static bool
record_version(void *arg, struct slice line)
{
	struct ctl_batch *b = arg;
	struct ctl_event e;

	if (line.n > 0 && ctl_event_parse(&e, line))
		b->version = e.number;
	return true;
}

/*
 * The node answers a retried append like the first, so only the version tells
 * them apart.  A writer who may not read counts both as written.
 */
void
ctl_batch_init(struct ctl_batch *b)
{
	char *path = ctl_http_stream(slice_str(b->stream), "/head/backward/1");
	struct ctl_call call = {.path = path,
	    .type = CTL_HTTP_LINES,
	    .on_line = record_version,
	    .arg = b};

	b->version = NO_STREAM;
	b->max = CTL_BATCH_EVENTS;
	ctl_http_call(b->http, &call);
	free(path);
}

void
ctl_batch_fini(struct ctl_batch *b)
{
	buf_fini(&b->body);
}

bool
ctl_batch_add(struct ctl_batch *b, uint64_t line)
{
	b->events[b->n].end = b->body.n;
	b->events[b->n++].line = line;
	return b->n == CTL_BATCH_EVENTS || b->body.n >= FULL_BYTES;
}

/* Location is .../streams/NAME/5, the first of the n events. */
static enum err
count_accepted(struct ctl_batch *b, size_t n)
{
	const char *location = ctl_http_header(b->http, "Location");
	const char *slash = location == NULL ? NULL : strrchr(location, '/');
	int64_t first, last;

	if (slash == NULL || !json_int(slice_str(slash + 1), &first) ||
	    first < 0 || first > INT64_MAX - CTL_BATCH_EVENTS) {
		snprintf(b->call.why, sizeof(b->call.why),
		    "%s responds, but it is not a Rill node",
		    ctl_http_node(b->http));
		return ERR_UNAVAILABLE;
	}
	last = first + (int64_t)n - 1;
	if (first <= b->version) {
		b->skipped += n;
	} else {
		b->written += n;
		b->version = last;
	}
	if (b->expected >= NO_STREAM)
		b->expected = last;
	b->is_in_doubt = false;
	return ERR_OK;
}

static enum err
post_events(struct ctl_batch *b, size_t first, size_t n)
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
	return e == ERR_OK ? count_accepted(b, n) : e;
}

static bool
may_be_about_one(enum err e)
{
	return e == ERR_INVALID || e == ERR_TOO_LARGE || e == ERR_WRONG_VERSION;
}

enum err
ctl_batch_send(struct ctl_batch *b)
{
	enum err e = ERR_OK;
	size_t done = 0, n;

	while (done < b->n) {
		n = MIN(b->n - done, b->max);
		if ((e = post_events(b, done, n)) == ERR_OK) {
			done += n;
			if (b->max < CTL_BATCH_EVENTS)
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
