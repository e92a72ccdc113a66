#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/json/string.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/spelling.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/commands/find_everywhere.h"
#include "rillctl/options/args.h"
#include "store/maintenance/export/event_line.h"

#define EXPORT       "/admin/export/"
#define TIMEOUT_MS   10000
#define MAX_QUOTINGS 4 /* JSON in a string of JSON, and so on */

struct search {
	const struct ctl_args *args;
	struct ctl_http *http;
	struct slice text;
	struct buf page, memory;
	uint64_t end; /* of $all, when the search began */
	bool has_found, is_at_end;
	int status;
};

typedef void search_line_f(struct search *, struct slice line);

/* The length of the escapes of JSON with which a text starts. */
static size_t
escapes_length(struct slice text)
{
	size_t n = 0;

	while (n + 1 < text.n && text.p[n] == '\\')
		n += text.p[n + 1] == 'u' ? strlen("\\u0000") : strlen("\\n");
	return n <= text.n ? n : 0;
}

/* Wherever they stand: an error message may quote a piece of JSON. */
static void
resolve_escapes(struct buf *out, struct slice rest)
{
	struct json_value string;
	struct buf quoted = {0};
	size_t n;

	for (; rest.n > 0; rest = slice_from(rest, n)) {
		if ((n = escapes_length(rest)) == 0) {
			n = 1 + slice_find(slice_from(rest, 1), '\\');
			buf_add_slice(out, slice(rest.p, n));
			continue;
		}
		buf_reset(&quoted);
		buf_printf(&quoted, "\"%.*s\"", (int)n, rest.p);
		if (buf_failed(&quoted))
			break;
		if (json_parse(&string, buf_slice(&quoted), NULL))
			json_unescape(out, string.text);
		else
			buf_add_slice(out, slice(rest.p, n));
	}
	buf_fini_part(&quoted, out);
}

static bool
holds_text(struct search *s, struct slice bytes)
{
	struct buf levels[MAX_QUOTINGS] = {{0}};
	bool does = spelling_contains(bytes, s->text);
	size_t n;

	for (n = 0;
	     !does && n < MAX_QUOTINGS && slice_find(bytes, '\\') < bytes.n;
	     n++) {
		resolve_escapes(&levels[n], bytes);
		if (buf_failed(&levels[n]))
			s->status = ctl_text_fail(EX_OSERR, "out of memory");
		bytes = buf_slice(&levels[n]);
		does = spelling_contains(bytes, s->text);
	}
	while (n > 0)
		buf_fini(&levels[--n]);
	return does;
}

/* The number is below 0 if the location is no event. */
static void
print_location(
    struct search *s, const char *part, struct slice name, int64_t number)
{
	struct buf line = {0};

	s->has_found = true;
	if (s->args->json) {
		buf_printf(&line, "{\"in\":\"%s\",\"name\":", part);
		json_quote(&line, name);
		if (number >= 0)
			buf_printf(&line, ",\"number\":%" PRId64, number);
		buf_add_char(&line, '}');
		if (buf_failed(&line))
			s->status = ctl_text_fail(EX_OSERR, "out of memory");
		else
			ctl_text_print_json(buf_slice(&line));
		buf_fini(&line);
		return;
	}
	printf("%-10s", part);
	if (number >= 0)
		printf("%" PRId64 "@", number);
	ctl_text_print(stdout, name);
	putchar('\n');
}

static void
search_event(struct search *s, struct slice line)
{
	struct event_line l = {.is_next = false};
	const struct event *ev = &l.event;
	struct event_line_fault error;

	if (!event_line_parse(&l, line, &s->memory, &error)) {
		s->status = ctl_text_fail(EX_IOERR,
		    "the node's export cannot be read: %s", error.why);
		return;
	}
	if (holds_text(s, l.stream))
		print_location(
		    s, "name", l.stream, l.is_next ? -1 : ev->number);
	if (l.is_next)
		return;
	if (holds_text(s, ev->type))
		print_location(s, "type", l.stream, ev->number);
	if (holds_text(s, ev->data))
		print_location(s, "data", l.stream, ev->number);
	if (holds_text(s, ev->metadata))
		print_location(s, "metadata", l.stream, ev->number);
	s->is_at_end = ev->position >= s->end;
}

static void
add_member(struct buf *b, struct json_value object, const char *name)
{
	const struct json_value v = json_member(object, name);

	if (v.kind == JSON_KIND_STRING)
		json_unescape(b, v.text);
}

static void
search_group(struct search *s, struct slice line)
{
	struct json_value group;

	if (!holds_text(s, line) || !json_parse(&group, line, NULL))
		return;
	buf_reset(&s->memory);
	add_member(&s->memory, group, "stream");
	buf_add_str(&s->memory, "::");
	add_member(&s->memory, group, "group");
	print_location(s, "group", buf_slice(&s->memory), -1);
}

/* Returns the path of the next page, for the caller to free; or NULL. */
static char *
fetch_page(struct search *s, const char *path)
{
	struct ctl_call call = {
	    .path = path, .type = CTL_HTTP_LINES, .text = &s->page};
	const char *header;
	enum err e;

	do {
		buf_reset(&s->page);
		e = ctl_http_call(s->http, &call);
	} while (e != ERR_OK && ctl_http_retry(s->http, &call, TIMEOUT_MS));
	if (e != ERR_OK) {
		ctl_refusal_report(&call, NULL);
		/* A 404 must not look as if nothing had been found. */
		s->status = e == ERR_DENIED ? EX_NOPERM : EX_UNAVAILABLE;
		return NULL;
	}
	if (buf_failed(&s->page))
		s->status = ctl_text_fail(EX_OSERR, "out of memory");
	if (s->end == UINT64_MAX &&
	    (header = ctl_http_header(s->http, "ES-Position")) != NULL)
		s->end = strtoull(header, NULL, 10);
	if ((header = ctl_http_header(s->http, "Link")) == NULL ||
	    (header = strstr(header, EXPORT)) == NULL)
		return NULL;
	return xstrndup(header, strcspn(header, ">"));
}

static void
search_part(struct search *s, const char *part, search_line_f *search_line)
{
	char *next, *path = xasprintf(EXPORT "%s", part);
	struct slice rest;

	s->is_at_end = false;
	while (path != NULL && s->status == EX_OK && !s->is_at_end) {
		next = fetch_page(s, path);
		for (rest = buf_slice(&s->page);
		     rest.n > 0 && s->status == EX_OK;)
			search_line(s, slice_take(&rest, '\n'));
		fflush(stdout);
		free(path);
		path = next;
	}
	free(path);
}

int
ctl_find_everywhere(const struct ctl_args *args)
{
	struct search s = {.args = args,
	    .text = slice_str(args->everywhere),
	    .end = UINT64_MAX};

	if (s.text.n == 0 || args->nwords > 0 ||
	    ctl_args_misfit(args, TAKES_URL | TAKES_JSON | TAKES_RESIDUE) !=
		NULL)
		return ctl_text_fail(EX_USAGE,
		    "--everywhere takes a text, and nothing that "
		    "narrows the search");
	if ((s.status = ctl_login_open(&s.http, args)) != EX_OK)
		return s.status;
	search_part(&s, "0", search_event);
	search_part(&s, "streams", search_event);
	search_part(&s, "groups", search_group);
	ctl_http_close(&s.http);
	buf_fini(&s.page);
	buf_fini(&s.memory);
	if (s.status != EX_OK || s.has_found)
		return s.status;
	return ctl_text_fail(EX_NOINPUT,
	    "the text is in no event, stream name or consumer group");
}
