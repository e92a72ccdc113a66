#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/encoding.h"
#include "lib/guid.h"
#include "lib/json/json.h"
#include "lib/json/syntax_error.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/events/name.h"

#define TIMEOUT_MS   10000
#define DEFAULT_TYPE "event"
#define ANY_VERSION  (-2)

/* What is to be written, one event after the other. */
struct work {
	struct ctl_http *http;
	const struct ctl_args *args;
	const char *stream;
	char *path;
	struct guid id;
	int64_t expected; /* of the next event */
};

/* As PowerShell writes it.  Such a file was probably meant to be JSON. */
static void
warn_of_utf16(const char *name, struct slice data)
{
	enum encoding encoding = encoding_of(data);
	struct buf text = {0};

	if (encoding == ENCODING_UTF16_LE || encoding == ENCODING_UTF16_BE)
		encoding_add_utf16(&text, data, encoding);
	if (text.n > 0 && !buf_failed(&text) &&
	    json_is_container(encoding_skip_bom(buf_slice(&text))))
		ctl_text_fail(0,
		    "%s is JSON in UTF-16, so it is stored as bytes; save it "
		    "as UTF-8, or add --bytes if you mean it",
		    name);
	buf_fini(&text);
}

/*
 * The data and its media type.  What is neither JSON nor looks as if it were
 * meant to be goes as it is.  False: the user has been told what is wrong.
 */
static bool
find_media_type(const struct work *w, const char *name, struct slice *data,
    const char **type)
{
	struct slice text = encoding_skip_bom(*data);
	struct json_fault error;
	struct json_value v;

	*type = "Content-Type: application/octet-stream";
	if (w->args->bytes)
		return true;
	if (json_parse(&v, text, &error)) {
		*type = "Content-Type: application/json";
		*data = v.text;
		return true;
	}
	warn_of_utf16(name, *data);
	text = slice_trim(text);
	if (!slice_starts(text, "{") && !slice_starts(text, "["))
		return true;
	return ctl_text_fail(false,
	    "%s is not valid JSON: byte %zu: %s; use --bytes to append it "
	    "anyway%s",
	    name, error.at + 1,
	    json_syntax_error(encoding_skip_bom(*data), &error),
	    error.want == JSON_WANT_END ? ", or --lines for an event per line"
					: "");
}

/* The number in .../streams/NAME/5, which is where the event is. */
static const char *
number_of(struct ctl_http *http)
{
	const char *location = ctl_http_header(http, "Location");
	const char *slash = location == NULL ? NULL : strrchr(location, '/');

	return slash == NULL ? "" : slash + 1;
}

bool
ctl_append_was_retry(struct ctl_http *http)
{
	const char *note = ctl_http_header(http, "ES-Note");

	return note != NULL &&
	       slice_starts(slice_str(note), "Nothing was written");
}

/* A writer who may not read learns only whether it was scavenged. */
static bool
is_hidden(struct ctl_http *http, const char *stream)
{
	struct ctl_call call = {.type = "application/json",
	    .headers = {"ES-ResolveLinkTos: false"}};
	char *path;

	if (ctl_http_header(http, "ES-Position") == NULL)
		return true;
	call.path = path =
	    ctl_http_stream(slice_str(stream), "/%s", number_of(http));
	ctl_http_call(http, &call);
	free(path);
	return call.status == 404;
}

static void
print_written(const struct work *w, const char *id)
{
	struct buf line = {0};

	if (!w->args->json) {
		printf("%s@", number_of(w->http));
		ctl_text_print(stdout, slice_str(w->stream));
		putchar('\n');
		return;
	}
	buf_add_str(&line, "{\"streamId\":");
	json_quote(&line, slice_str(w->stream));
	buf_printf(&line, ",\"eventNumber\":%s,\"eventId\":\"%s\"}",
	    number_of(w->http), id);
	if (!buf_failed(&line))
		ctl_text_print_json(buf_slice(&line));
	buf_fini(&line);
}

/* With the same id for all tries, so that it is written once. */
static enum err
post_event(struct work *w, struct slice data, const char *media_type)
{
	char id[GUID_TEXT_LEN + 1], expected[60], id_header[60];
	char *type = xasprintf("ES-EventType: %s",
	    w->args->type == NULL ? DEFAULT_TYPE : w->args->type);
	struct ctl_call call = {.path = w->path,
	    .body = data.n > 0 ? data : slice_str(""),
	    .headers = {media_type, type, id_header, expected}};
	const char *version;
	enum err e;

	guid_print(id, &w->id);
	snprintf(id_header, sizeof(id_header), "ES-EventId: %s", id);
	snprintf(expected, sizeof(expected), "ES-ExpectedVersion: %" PRId64,
	    w->expected);
	do
		e = ctl_http_call(w->http, &call);
	while (e != ERR_OK && ctl_http_retry(w->http, &call, TIMEOUT_MS));
	free(type);
	if (e != ERR_OK) {
		ctl_refusal_report(&call, w->args->subject);
		if (call.is_transient)
			ctl_text_fail(0,
			    "the event may have been written; you can retry "
			    "safely with --id %s",
			    id);
		return e;
	}
	print_written(w, id);
	version = ctl_http_header(w->http, "ES-CurrentVersion");
	if (w->expected != ANY_VERSION && version != NULL)
		w->expected = strtoll(version, NULL, 10);
	if (ctl_append_was_retry(w->http) && is_hidden(w->http, w->stream))
		ctl_text_fail(0, "nothing was written: the stream remembers "
				 "this id, but no longer shows its event");
	return ERR_OK;
}

/* Append what a file has, or standard input, if path is "-". */
static int
append_file(struct work *w, const char *path)
{
	const char *name = ctl_input_name(path), *type;
	int status = EX_NOINPUT;
	struct buf bytes = {0};
	struct slice data;

	if (ctl_input_read(&bytes, path) && !buf_failed(&bytes)) {
		data = buf_slice(&bytes);
		status = find_media_type(w, name, &data, &type)
			     ? ctl_http_exit(post_event(w, data, type))
			     : EX_DATAERR;
	}
	buf_fini(&bytes);
	return status;
}

/* A header's end must not stand in a type. */
static bool
is_line(const char *text)
{
	for (; *text != '\0'; text++)
		if ((unsigned char)*text < ' ' || *text == '\x7f')
			return false;
	return true;
}

static int
check_options(struct work *w)
{
	const struct ctl_args *args = w->args;
	const char *why = NULL;

	if (args->id != NULL && args->nwords > 2 && !args->lines)
		return ctl_text_fail(
		    EX_USAGE, "--id applies to one event only");
	if (args->lines && args->bytes)
		return ctl_text_fail(
		    EX_USAGE, "--lines takes JSON, so leave out --bytes");
	if (args->lines && args->type != NULL && args->type[0] == '\0')
		return ctl_text_fail(EX_USAGE, "--type is empty");
	if (args->id != NULL && !guid_parse(&w->id, slice_str(args->id)))
		why = "--id is not a UUID";
	else if (args->type != NULL && !is_line(args->type))
		why = "--type must not contain control characters";
	else if (name_check(slice_str(args->words[0]), &why))
		return EX_OK;
	return ctl_text_fail(EX_DATAERR, "%s", why);
}

int
ctl_append(const struct ctl_args *args)
{
	struct work w = {.args = args, .expected = args->expect};
	int status = check_options(&w);
	size_t i;

	if (status == EX_OK && args->lines)
		return ctl_append_lines(args);
	if (status == EX_OK)
		status = ctl_login_open(&w.http, args);
	if (status != EX_OK)
		return status;
	w.stream = args->words[0];
	w.path = ctl_http_stream(slice_str(w.stream), "%s", "");
	for (i = 1; status == EX_OK && (i < args->nwords || i == 1); i++) {
		if (args->id == NULL)
			guid_random(&w.id);
		status =
		    append_file(&w, i < args->nwords ? args->words[i] : "-");
	}
	free(w.path);
	ctl_http_close(&w.http);
	return status;
}
