/*
 * erase - rillctl erase.
 */
#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/array_size.h"
#include "lib/json/object.h"
#include "lib/json/pointer.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

#define LABEL "%-16s"
#define ROUTE "/admin/erase"

static bool
has_fields(const struct ctl_args *args)
{
	return args->fields.n + args->metadata_fields.n > 0;
}

/*
 * A whole stream needs --all: in a script, a number that is missing by mistake
 * must not erase more.
 */
static int
check_choice(const struct ctl_args *args)
{
	if ((args->tag != NULL) == (args->nwords > 0))
		return ctl_text_fail(EX_USAGE, "give either a stream or --tag");
	if (args->tag != NULL && args->all)
		return ctl_text_fail(
		    EX_USAGE, "--all goes with a stream, not with --tag");
	if (args->tag == NULL && args->all == (args->nwords > 1))
		return ctl_text_fail(
		    EX_USAGE, "give either the number of one event, or --all");
	if (args->personal && has_fields(args))
		return ctl_text_fail(
		    EX_USAGE, "give either fields or --personal");
	if (args->value != NULL && !has_fields(args))
		return ctl_text_fail(
		    EX_USAGE, "--value goes with --field or --metadata-field");
	return EX_OK;
}

/* -1: it is none. */
static long long
read_number(const char *text)
{
	long long number;
	char *end;

	errno = 0;
	number = strtoll(text, &end, 10);
	return errno == 0 && text[0] >= '0' && text[0] <= '9' && *end == '\0'
		   ? number
		   : -1;
}

/* The first field begins the request. */
static bool
add_fields(struct buf *list, const struct ctl_fields *fields, const char *in,
    struct slice value)
{
	struct slice pointer;
	size_t i;

	for (i = 0; i < fields->n; i++) {
		pointer = slice_str(fields->pointers[i]);
		if (!json_pointer_is_valid(pointer) ||
		    !json_utf8_valid(pointer))
			return ctl_text_fail(false,
			    "\"%s\" is not a field: write a JSON Pointer, such "
			    "as /customer/address",
			    pointer.p);
		buf_add_str(list, list->n == 0 ? "{\"fields\":[{" : ",{");
		buf_add_str(list, "\"field\":");
		json_quote(list, pointer);
		buf_add_str(list, in);
		if (!slice_is(value, "null")) {
			buf_add_str(list, ",\"value\":");
			buf_add_slice(list, value);
		}
		buf_add_char(list, '}');
	}
	return true;
}

/* The list is built as text, so that a value keeps its bytes. */
static int
send_with_fields(struct ctl_remote *r, const char *request)
{
	const struct ctl_args *args = r->args;
	struct buf body = {0};
	struct json_value value;
	int status = EX_USAGE;

	if (!json_parse(&value,
		slice_str(args->value != NULL ? args->value : "null"), NULL))
		return ctl_text_fail(EX_USAGE,
		    "--value takes JSON, so a string needs its "
		    "quotes, as in --value '\"erased\"'");
	if (add_fields(&body, &args->fields, "", value.text) &&
	    add_fields(&body, &args->metadata_fields, ",\"in\":\"metadata\"",
		value.text)) {
		buf_printf(&body, "],%s", request + 1);
		status =
		    buf_failed(&body)
			? ctl_text_fail(EX_OSERR, "out of memory")
			: ctl_remote_send(r, "POST", ROUTE, buf_slice(&body));
	}
	buf_fini(&body);
	return status;
}

/* It frees the request. */
static int
send_request(struct ctl_remote *r, json_t *request)
{
	char *text =
	    has_fields(r->args) ? json_dumps(request, JSON_COMPACT) : NULL;
	int status;

	if (!has_fields(r->args) || request == NULL)
		return ctl_remote_send_json(r, "POST", ROUTE, request);
	status = text != NULL ? send_with_fields(r, text)
			      : ctl_text_fail(EX_OSERR, "out of memory");
	json_decref(request);
	free(text);
	return status;
}

/* number -1: none.  NULL: a text is not UTF-8. */
static json_t *
make_request(const struct ctl_args *args, long long number)
{
	json_t *request =
	    json_pack("{s:s, s:b}", args->tag != NULL ? "tag" : "stream",
		args->tag != NULL ? args->tag : args->words[0], "dryRun",
		args->dry_run);

	if (number >= 0)
		json_object_set_new(request, "number", json_integer(number));
	if (args->personal)
		json_object_set_new(request, "personal", json_true());
	if (args->with_copies)
		json_object_set_new(request, "includingCopies", json_true());
	if (args->reason != NULL && json_object_set_new(request, "reason",
					json_string(args->reason)) != 0) {
		json_decref(request);
		return NULL;
	}
	return request;
}

static void
print_copy(const char *label, const json_t *copy)
{
	struct slice projection = slice_str(ctl_text_of(copy, "projection"));

	printf(LABEL "%lld@", label, ctl_text_number(copy, "number"));
	ctl_text_print(stdout, slice_str(ctl_text_of(copy, "stream")));
	if (projection.n > 0) {
		fputs(", emitted by ", stdout);
		ctl_text_print(stdout, projection);
	}
	if (json_is_false(json_object_get(copy, "erased")))
		fputs("; cannot be erased: delete its stream", stdout);
	else if (json_is_boolean(json_object_get(copy, "onlyFields")))
		fputs(object_flag(copy, "onlyFields")
			  ? "; --including-copies erases only its fields"
			  : "; --including-copies erases all of it",
		    stdout);
	putchar('\n');
}

static void
print_leftovers(const json_t *result, bool with_copies)
{
	const json_t *each;
	size_t i;

	json_array_foreach(json_object_get(result, "projections"), i, each) {
		printf(LABEL, "projection");
		ctl_text_print(stdout,
		    slice(json_string_value(each), json_string_length(each)));
		putchar('\n');
	}
	json_array_foreach(json_object_get(result, "partitions"), i, each) {
		printf(LABEL, "partition");
		ctl_text_print(
		    stdout, slice_str(ctl_text_of(each, "partition")));
		fputs(", of ", stdout);
		ctl_text_print(
		    stdout, slice_str(ctl_text_of(each, "projection")));
		putchar('\n');
	}
	json_array_foreach(json_object_get(result, "copies"), i, each) {
		print_copy("copy", each);
	}
	json_array_foreach(json_object_get(result, "spared"), i, each) {
		printf(
		    LABEL "%lld@", "spared", ctl_text_number(each, "number"));
		ctl_text_print(stdout, slice_str(ctl_text_of(each, "stream")));
		puts("; it seems to be of another event with the same id, but "
		     "check it");
	}
	json_array_foreach(json_object_get(result, "parked"), i, each) {
		print_copy("parked reason", each);
	}
	json_array_foreach(json_object_get(result, "connectors"), i, each) {
		printf(LABEL, "connector");
		ctl_text_print(stdout,
		    slice(json_string_value(each), json_string_length(each)));
		puts("; erase what it sent at its destination");
	}
	if (json_is_true(json_object_get(result, "moreCopies")))
		puts("There may be more copies than these.");
	if (json_array_size(json_object_get(result, "projections")) > 0 ||
	    json_array_size(json_object_get(result, "copies")) > 0)
		printf("Erasing does not reach the states of projections, nor "
		       "%s.\n",
		    with_copies ? "the names of their partitions: reset them"
				: "what they emitted");
}

/* Begin the line of one of the survey's findings. */
static void
print_subject(const char *label, const json_t *finding)
{
	printf(LABEL "%lld@", label, ctl_text_number(finding, "number"));
	ctl_text_print(stdout, slice_str(ctl_text_of(finding, "stream")));
	fputs(", ", stdout);
	ctl_text_print(stdout, slice_str(ctl_text_of(finding, "type")));
}

static void
print_change(const json_t *change)
{
	static const char *const parts[] = {"data", "metadata"};
	const char *before, *after;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(parts); i++) {
		before =
		    ctl_text_of(json_object_get(change, "before"), parts[i]);
		after = ctl_text_of(json_object_get(change, "after"), parts[i]);
		if (strcmp(before, after) == 0)
			continue;
		print_subject(parts[i], change);
		printf("\n" LABEL, "  before");
		ctl_text_print_lines(stdout, slice_str(before));
		printf(LABEL, "  after");
		ctl_text_print_lines(stdout, slice_str(after));
	}
}

static const char *
describe_absence(const json_t *finding)
{
	if (object_has_text(finding, "why", "notJson"))
		return "is not JSON, so it keeps any";
	return object_has_text(finding, "why", "notInAll")
		   ? "has elements without"
		   : "has no";
}

static void
print_skipped(const json_t *finding)
{
	print_subject("skipped", finding);
	if (object_has_text(finding, "why", "noPersonalFields")) {
		puts(": $settings names no fields of this type");
		return;
	}
	printf(": its %s %s ", ctl_text_of(finding, "in"),
	    describe_absence(finding));
	ctl_text_print(stdout, slice_str(ctl_text_of(finding, "field")));
	putchar('\n');
}

static void
print_leftover(const json_t *finding)
{
	const char *field = ctl_text_of(finding, "field");

	print_subject("left over", finding);
	printf(": an erased value stays in its %s%s",
	    ctl_text_of(finding, "in"), *field != '\0' ? ", at " : "");
	ctl_text_print(stdout, slice_str(field));
	putchar('\n');
}

static void
print_unchecked(const json_t *finding)
{
	print_subject("unchecked", finding);
	puts(": look at this copy, since this run does not know all the erased "
	     "values");
}

static void
print_findings(
    const json_t *findings, const char *label, void (*print)(const json_t *))
{
	const json_t *each;
	long long more = ctl_text_number(findings, "count");
	size_t i;

	json_array_foreach(json_object_get(findings, "listed"), i, each) {
		print(each);
		more--;
	}
	if (more > 0)
		printf(LABEL "%lld more\n", label, more);
}

/* An erasure of whole events has none of these. */
static void
print_survey(const json_t *result, bool is_dry_run)
{
	const json_t *each;
	size_t i;

	if (is_dry_run)
		print_findings(json_object_get(result, "changes"), "not shown",
		    print_change);
	print_findings(
	    json_object_get(result, "skipped"), "skipped", print_skipped);
	print_findings(
	    json_object_get(result, "leftovers"), "left over", print_leftover);
	print_findings(
	    json_object_get(result, "unchecked"), "unchecked", print_unchecked);
	if (object_flag(result, "moreValues"))
		puts("There were too many values to look for each in all "
		     "events; use \"rillctl find --everywhere\".");
	json_array_foreach(json_object_get(result, "indexes"), i, each) {
		printf(LABEL, "index");
		ctl_text_print(stdout,
		    slice(json_string_value(each), json_string_length(each)));
		puts("; leaves these events out until \"rillctl indexes "
		     "rights\" fills it anew");
	}
}

static void
print_result(const json_t *result, const struct ctl_args *args)
{
	const char *old_server = ctl_text_of(result, "oldServer");

	print_survey(result, args->dry_run);
	printf(LABEL "%lld\n", "events", ctl_text_number(result, "events"));
	printf(LABEL "%lld\n", "streams", ctl_text_number(result, "streams"));
	printf(LABEL "%lld\n", "bytes", ctl_text_number(result, "bytes"));
	printf(LABEL "%lld\n", "already erased",
	    ctl_text_number(result, "alreadyErased"));
	print_leftovers(result, args->with_copies);
	if (old_server[0] != '\0') {
		printf(LABEL, "old server");
		ctl_text_print(stdout, slice_str(old_server));
		puts("; not reached: it keeps what it has of these events");
	}
	if (args->dry_run)
		puts("This was a dry run: nothing was erased.");
	else if (ctl_text_number(result, "events") > 0)
		puts("The data stays in the nodes' files until you run "
		     "\"rillctl purge\".");
	else
		puts("Scavenged events may still be in the continuous backup; "
		     "\"rillctl purge\" removes them.");
}

int
ctl_erase(struct ctl_remote *r)
{
	const struct ctl_args *args = r->args;
	int status = check_choice(args);
	long long number = -1;

	if (status != EX_OK)
		return status;
	if (args->nwords > 1 && (number = read_number(args->words[1])) < 0)
		return ctl_text_fail(
		    EX_USAGE, "\"%s\" is not an event number", args->words[1]);
	status = send_request(r, make_request(args, number));
	if (status != EX_OK)
		return status;
	if (!json_is_integer(json_object_get(r->document, "events")))
		return ctl_text_fail(EX_UNAVAILABLE,
		    "the response does not say what was erased; check the URL");
	if (args->json)
		ctl_text_print_document(r->document);
	else
		print_result(r->document, args);
	return EX_OK;
}
