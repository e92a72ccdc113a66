/*
 * groups - rillctl groups and rillctl parked: consumer groups.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/options/settings.h"

#define GROUP     "/subscriptions/*/*"
#define STOP      "stopAt=" /* what says where a replay ends */
#define PAGE      100
#define PATH_SIZE 100

/* An older node reports only up to where all messages are acknowledged. */
static long long
count_unacked(const json_t *group)
{
	const char *const name = "unansweredMessageCount";

	if (json_object_get(group, name) != NULL)
		return ctl_text_number(group, name);
	return ctl_text_number(group, "lastKnownEventNumber") -
	       ctl_text_number(group, "lastProcessedEventNumber");
}

/* Scripts parse these words. */
static void
print_for_script(const json_t *group)
{
	ctl_text_print(stdout, slice_str(ctl_text_of(group, "eventStreamId")));
	putchar('\t');
	ctl_text_print(stdout, slice_str(ctl_text_of(group, "groupName")));
	printf("\t%lld behind\t%lld out\t%lld to retry\t%lld parked\n",
	    count_unacked(group),
	    ctl_text_number(group, "totalInFlightMessages"),
	    ctl_text_number(group, "retryBufferCount"),
	    ctl_text_number(group, "parkedMessageCount"));
}

static void
print_groups(json_t *groups, bool as_json)
{
	struct ctl_table table = {.as_json = as_json,
	    .columns = {{"STREAM", "eventStreamId", CTL_TABLE_TEXT},
		{"GROUP", "groupName", CTL_TABLE_TEXT},
		{"BACKLOG", "backlog", CTL_TABLE_NUMBER},
		{"IN FLIGHT", "totalInFlightMessages", CTL_TABLE_NUMBER},
		{"AWAITING RETRY", "retryBufferCount", CTL_TABLE_NUMBER},
		{"PARKED", "parkedMessageCount", CTL_TABLE_NUMBER},
		{"CONSUMERS", "connectionCount", CTL_TABLE_NUMBER},
		{"STATUS", "status", CTL_TABLE_TEXT}}};
	bool is_for_script = !as_json && !ctl_table_is_aligned();
	json_t *group;
	size_t i;

	json_array_foreach(groups, i, group) {
		if (is_for_script)
			print_for_script(group);
		else if (!as_json)
			json_object_set_new(group, "backlog",
			    json_integer(count_unacked(group)));
	}
	if (!is_for_script)
		ctl_table_print(&table, groups);
}

int
ctl_groups_list(struct ctl_remote *r)
{
	bool is_of_stream = r->args->nwords > 0;
	int status;

	r->tolerated[0] = is_of_stream ? 404 : 0;
	status = ctl_remote_get(
	    r, is_of_stream ? "/subscriptions/*" : "/subscriptions");
	if (is_of_stream && r->call.status == 404 && status == EX_NOINPUT)
		return ctl_text_fail(
		    status, "%s has no consumer groups", r->args->subject);
	if (status == EX_OK)
		print_groups(r->document, r->args->json);
	return status;
}

static void
print_consumers(const json_t *consumers)
{
	struct ctl_table table = {
	    .columns = {{"PROTOCOL", "protocol", CTL_TABLE_TEXT},
		{"FROM", "from", CTL_TABLE_TEXT},
		{"USER", "username", CTL_TABLE_TEXT},
		{"IN FLIGHT", "inFlightMessages", CTL_TABLE_NUMBER},
		{"FREE SLOTS", "availableSlots", CTL_TABLE_NUMBER},
		{"SINCE", "since", CTL_TABLE_TEXT},
		{"NAME", "connectionName", CTL_TABLE_TEXT}}};

	if (json_array_size(consumers) == 0)
		return;
	ctl_table_print(&table, consumers);
	putchar('\n');
}

int
ctl_groups_show(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, GROUP "/info");
	const json_t *consumers = json_object_get(r->document, "connections");
	json_t *one;

	if (status != EX_OK)
		return status;
	if (!r->args->json)
		json_object_set_new(r->document, "connectionCount",
		    json_integer((json_int_t)json_array_size(consumers)));
	one = json_pack("[O]", r->document);
	print_groups(one, r->args->json);
	json_decref(one);
	if (r->args->json)
		return EX_OK;
	if (ctl_table_is_aligned()) {
		putchar('\n');
		print_consumers(consumers);
	}
	ctl_settings_print(json_object_get(r->document, "config"));
	return EX_OK;
}

int
ctl_groups_create(struct ctl_remote *r)
{
	json_t *settings =
	    ctl_settings_read(r->args->words + 2, ctl_settings_of_group);

	return settings == NULL
		   ? EX_DATAERR
		   : ctl_remote_send_json(r, "PUT", GROUP, settings);
}

/* The node replaces all settings, so the others are sent as they are. */
int
ctl_groups_change(struct ctl_remote *r)
{
	json_t *settings =
	    ctl_settings_read(r->args->words + 2, ctl_settings_of_group);
	int status =
	    settings == NULL ? EX_DATAERR : ctl_remote_get(r, GROUP "/info");

	if (status != EX_OK) {
		json_decref(settings);
		return status;
	}
	json_object_update_missing(
	    settings, json_object_get(r->document, "config"));
	return ctl_remote_send_json(r, "POST", GROUP, settings);
}

int
ctl_groups_delete(struct ctl_remote *r)
{
	return ctl_remote_delete(r, GROUP);
}

int
ctl_groups_pause(struct ctl_remote *r)
{
	return ctl_remote_post(r, GROUP "/pause");
}

int
ctl_groups_resume(struct ctl_remote *r)
{
	return ctl_remote_post(r, GROUP "/resume");
}

/* The node checks the value. */
static int
send_seek(struct ctl_remote *r, struct slice name, struct slice value)
{
	char *escaped = ctl_http_escape(value);
	char *path =
	    xasprintf(GROUP "/seek?%.*s=%s", (int)name.n, name.p, escaped);
	int status = ctl_remote_post(r, path);

	free(path);
	free(escaped);
	return status;
}

int
ctl_groups_seek(struct ctl_remote *r)
{
	struct slice value = slice_str(r->args->words[2]), name;

	if (slice_is(value, "start") || slice_is(value, "end"))
		return send_seek(r, slice_str("to"), value);
	name = slice_take(&value, '=');
	if (value.n > 0 &&
	    (slice_is(name, "number") || slice_is(name, "position") ||
		slice_is(name, "time")))
		return send_seek(r, name, value);
	return ctl_text_fail(EX_DATAERR,
	    "expected start, end, number=NUMBER, position=POSITION or "
	    "time=TIME, not \"%s\"",
	    r->args->words[2]);
}

/* Digits, and few enough to fit. */
static bool
is_number(const char *text)
{
	size_t n = strspn(text, "0123456789");

	return n < 19 && text[n] == '\0';
}

/* All that is parked, or what stands below a number. */
int
ctl_groups_replay(struct ctl_remote *r)
{
	const char *stop = r->args->nwords > 2 ? r->args->words[2] : STOP;
	char path[PATH_SIZE];

	if (!slice_starts(slice_str(stop), STOP) ||
	    !is_number(stop + strlen(STOP)))
		return ctl_text_fail(
		    EX_DATAERR, "expected " STOP "NUMBER, not \"%s\"", stop);
	snprintf(path, sizeof(path), GROUP "/replayParked?%s", stop);
	return ctl_remote_post(r, path);
}

/* The rows of the page that has just arrived. */
typedef const json_t *get_rows_f(struct ctl_remote *);

/* Print a list of the group's messages, as --from and --count say. */
static int
print_pages(struct ctl_remote *r, struct ctl_table *table, const char *list,
    get_rows_f *get_rows)
{
	int64_t left = r->args->count < 0 ? INT64_MAX : r->args->count;
	int64_t next = MAX(r->args->from, 0), from = -1;
	char path[PATH_SIZE];
	const json_t *page;
	int status;

	while (left > 0 && next > from && !ferror(stdout)) {
		from = next;
		snprintf(path, sizeof(path),
		    GROUP "/%s?from=%" PRId64 "&count=%" PRId64, list, from,
		    MIN(left, PAGE));
		if ((status = ctl_remote_get(r, path)) != EX_OK)
			return status;
		page = get_rows(r);
		ctl_table_print(table, page);
		left -= (int64_t)json_array_size(page);
		next = ctl_text_number(r->document, "next");
	}
	return EX_OK;
}

/* What is known of it, which a table prints with commas between. */
static json_t *
describe_consumer(const json_t *consumer)
{
	static const char *const members[] = {
	    "protocol", "from", "username", "connectionName"};
	json_t *known = json_array();
	size_t i;

	for (i = 0; i < ARRAY_SIZE(members); i++)
		if (ctl_text_of(consumer, members[i])[0] != '\0')
			json_array_append(
			    known, json_object_get(consumer, members[i]));
	return known;
}

/* A get_rows_f. */
static const json_t *
get_in_flight(struct ctl_remote *r)
{
	json_t *rows = json_object_get(r->document, "inFlight"), *row;
	size_t i;

	if (r->args->json)
		return rows;
	json_array_foreach(rows, i, row) {
		json_object_set_new(row, "consumer",
		    describe_consumer(json_object_get(row, "consumer")));
	}
	return rows;
}

int
ctl_groups_in_flight(struct ctl_remote *r)
{
	struct ctl_table table = {.as_json = r->args->json,
	    .columns = {{"NUMBER", "number", CTL_TABLE_NUMBER},
		{"SINCE", "since", CTL_TABLE_TEXT},
		{"STREAM", "streamId", CTL_TABLE_TEXT},
		{"EVENT", "eventNumber", CTL_TABLE_NUMBER},
		{"TYPE", "eventType", CTL_TABLE_TEXT},
		{"RETRIES", "retryCount", CTL_TABLE_NUMBER},
		{"CONSUMER", "consumer", CTL_TABLE_TEXT}}};

	return print_pages(r, &table, "in-flight", get_in_flight);
}

/* Nack a message on its consumer's behalf.  query: what becomes of it. */
static int
nack_message(struct ctl_remote *r, const char *number, const char *query)
{
	char page[PATH_SIZE], *id, *path;
	const json_t *message;
	int status;

	snprintf(
	    page, sizeof(page), GROUP "/in-flight?from=%s&count=1", number);
	if ((status = ctl_remote_get(r, page)) != EX_OK)
		return status;
	message = json_array_get(json_object_get(r->document, "inFlight"), 0);
	if (message == NULL ||
	    ctl_text_number(message, "number") != strtoll(number, NULL, 10))
		return ctl_text_fail(EX_NOINPUT,
		    "%s has no message %s in flight", r->args->subject, number);
	id = ctl_http_escape(slice_str(ctl_text_of(message, "messageId")));
	path = xasprintf(GROUP "/nack/%s?%s", id, query);
	status = ctl_remote_post(r, path);
	free(path);
	free(id);
	return status;
}

/* It stops at the first one that fails. */
static int
nack_messages(struct ctl_remote *r, const char *query)
{
	const struct ctl_args *args = r->args;
	int status = EX_OK;
	size_t i;

	for (i = 2; i < args->nwords; i++)
		if (!is_number(args->words[i]))
			return ctl_text_fail(EX_DATAERR,
			    "\"%s\" is not the number of a message in flight",
			    args->words[i]);
	for (i = 2; i < args->nwords && status == EX_OK; i++)
		status = nack_message(r, args->words[i], query);
	return status;
}

/* With a delay, even of 0, it does not count as a retry. */
int
ctl_groups_release(struct ctl_remote *r)
{
	return nack_messages(r, "action=retry&after=0");
}

int
ctl_groups_park(struct ctl_remote *r)
{
	return nack_messages(r, "action=park&reason=Parked+with+rillctl");
}

/* A get_rows_f. */
static const json_t *
get_parked(struct ctl_remote *r)
{
	return json_object_get(r->document, "parked");
}

int
ctl_parked_list(struct ctl_remote *r)
{
	struct ctl_table table = {.as_json = r->args->json,
	    .columns = {{"NUMBER", "number", CTL_TABLE_NUMBER},
		{"PARKED AT", "added", CTL_TABLE_TEXT},
		{"STREAM", "streamId", CTL_TABLE_TEXT},
		{"EVENT", "eventNumber", CTL_TABLE_NUMBER},
		{"TYPE", "eventType", CTL_TABLE_TEXT},
		{"REASON", "reason", CTL_TABLE_PROSE}}};

	return print_pages(r, &table, "parked", get_parked);
}

/* Either numbers or --all, so that a forgotten argument discards nothing. */
static int
check_choice(const struct ctl_args *args)
{
	size_t i;

	if (args->all == (args->nwords > 2))
		return ctl_text_fail(EX_USAGE,
		    "give either the numbers of parked messages or --all");
	for (i = 2; i < args->nwords; i++)
		if (!is_number(args->words[i]))
			return ctl_text_fail(EX_DATAERR,
			    "\"%s\" is not the number of a parked message",
			    args->words[i]);
	return EX_OK;
}

/* It stops at the first one that fails. */
static int
send_for_each(struct ctl_remote *r, bool replays)
{
	char path[PATH_SIZE];
	int status = EX_OK;
	size_t i;

	for (i = 2; i < r->args->nwords && status == EX_OK; i++) {
		snprintf(path, sizeof(path), GROUP "/parked/%s%s",
		    r->args->words[i], replays ? "/replay" : "");
		r->tolerated[0] = 404;
		status = replays ? ctl_remote_post(r, path)
				 : ctl_remote_delete(r, path);
		if (r->call.status == 404 &&
		    ctl_remote_get(r, GROUP "/parked?count=1") == EX_OK)
			ctl_text_fail(0, "%s has no parked message %s",
			    r->args->subject, r->args->words[i]);
	}
	return status;
}

int
ctl_parked_replay(struct ctl_remote *r)
{
	int status = check_choice(r->args);

	if (status != EX_OK)
		return status;
	return r->args->all ? ctl_remote_post(r, GROUP "/replayParked")
			    : send_for_each(r, true);
}

int
ctl_parked_discard(struct ctl_remote *r)
{
	int status = check_choice(r->args);

	if (status != EX_OK)
		return status;
	return r->args->all ? ctl_remote_delete(r, GROUP "/parked")
			    : send_for_each(r, false);
}
