/*
 * erase - rillctl erase.
 */
#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

#define LABEL "%-16s"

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

static void
print_result(const json_t *result, const struct ctl_args *args)
{
	const char *old_server = ctl_text_of(result, "oldServer");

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
	status = ctl_remote_send_json(
	    r, "POST", "/admin/erase", make_request(args, number));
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
