/*
 * indexes - rillctl indexes, for those that users define.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/json/object.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

#define INDEX "/v2/indexes/*"

/* Add what the table shows.  Only a complete index is at 100%. */
static void
add_columns(json_t *index, int64_t end)
{
	const bool is_started =
	    object_has_text(index, "state", "INDEX_STATE_STARTED");
	const int64_t position = object_int(index, "position");
	const json_t *failures = json_object_get(index, "failures");
	const char *status = is_started ? "started" : "stopped";
	int percent = 100;

	if (!object_flag(index, "complete"))
		percent = position < end
			      ? (int)(100 * (double)position / (double)end)
			      : 99;
	json_object_update_new(index,
	    json_pack("{ss ss so sI sI}", "status",
		object_flag(index, "lostRight") ? "lost a right" : status,
		"kind",
		object_flag(index, "compiled") ? "compiled" : "computed",
		"percent", json_sprintf("%d%%", percent), "thrown",
		(json_int_t)object_int(failures, "thrown"), "wrongType",
		(json_int_t)object_int(failures, "wrongType")));
}

static void
print_indexes(const struct ctl_remote *r, json_t *indexes)
{
	struct ctl_table table = {.as_json = r->args->json,
	    .columns = {{"NAME", "name", CTL_TABLE_TEXT},
		{"STATUS", "status", CTL_TABLE_TEXT},
		{"KIND", "kind", CTL_TABLE_TEXT},
		{"FILLED", "percent", CTL_TABLE_NUMBER},
		{"THROWN", "thrown", CTL_TABLE_NUMBER},
		{"WRONG TYPE", "wrongType", CTL_TABLE_NUMBER},
		{"FILTER", "filter", CTL_TABLE_PROSE}}};
	size_t i;

	for (i = 0; !table.as_json && i < json_array_size(indexes); i++)
		add_columns(
		    json_array_get(indexes, i), object_int(r->document, "end"));
	ctl_table_print(&table, indexes);
}

int
ctl_indexes_list(struct ctl_remote *r)
{
	const int status = ctl_remote_get(r, "/indexes/user");

	if (status == EX_OK)
		print_indexes(r, json_object_get(r->document, "indexes"));
	return status;
}

/* Only managers are told them. */
static void
print_rights(const json_t *index)
{
	char *roles =
	    json_dumps(json_object_get(index, "rights"), JSON_ENSURE_ASCII);

	if (roles != NULL)
		printf("\nIt reads with the rights %s, and has left out %lld "
		       "unreadable event(s).\n",
		    roles, (long long)object_int(index, "unreadable"));
	free(roles);
}

static void
print_index(const struct ctl_remote *r, json_t *index)
{
	struct ctl_table table = {
	    .columns = {{"FIELD", "name", CTL_TABLE_TEXT},
		{"TYPE", "type", CTL_TABLE_TEXT},
		{"SELECTOR", "selector", CTL_TABLE_PROSE}}};
	const json_t *fields = json_object_get(index, "fields");
	const json_t *failures = json_object_get(index, "failures");
	json_t *one = json_pack("[O]", index);

	print_indexes(r, one);
	json_decref(one);
	if (!r->args->json)
		print_rights(index);
	if (!r->args->json && failures != NULL)
		printf("\nThe last event that it has failed on is at position "
		       "%lld.\n",
		    (long long)object_int(failures, "lastPosition"));
	if (r->args->json || json_array_size(fields) == 0)
		return;
	putchar('\n');
	ctl_table_print(&table, fields);
}

/* Only the list says how far an index is filled. */
int
ctl_indexes_show(struct ctl_remote *r)
{
	const int status = ctl_remote_get(r, "/indexes/user");
	json_t *index;
	size_t i;

	if (status != EX_OK)
		return status;
	json_array_foreach(json_object_get(r->document, "indexes"), i, index)
		if (object_has_text(index, "name", r->args->words[0])) {
			print_index(r, index);
			return EX_OK;
		}
	return ctl_text_fail(EX_NOINPUT, "%s does not exist", r->args->subject);
}

/* The node ignores other members, so "filtre" would select every event. */
static bool
check_definition(
    const char *file, json_t *definition, const json_error_t *error)
{
	const char *key;
	json_t *value;

	if (!json_is_object(definition))
		return ctl_text_fail(false,
		    "%s:%d: %s%sexpected a JSON object such as {\"filter\": "
		    "\"rec => rec.schema.name == 'placed'\"}",
		    file, error->line > 0 ? error->line : 1, error->text,
		    error->text[0] != '\0' ? "; " : "");
	json_object_foreach(definition, key, value)
		if (strcmp(key, "filter") != 0 && strcmp(key, "fields") != 0 &&
		    strcmp(key, "start") != 0 && strcmp(key, "name") != 0 &&
		    strcmp(key, "rights") != 0)
			return ctl_text_fail(false,
			    "%s: an index has \"filter\", \"fields\", "
			    "\"rights\" and \"start\", but no \"%s\"",
			    file, key);
	return true;
}

int
ctl_indexes_create(struct ctl_remote *r)
{
	const char *path = r->args->words[1];
	struct buf text = {0};
	const int status = ctl_input_read_text(&text, path);
	json_error_t error = {.line = 1};
	json_t *definition = NULL;

	if (status == EX_OK && text.n > 0 && !buf_failed(&text))
		definition =
		    json_loadb(text.p, text.n, JSON_REJECT_DUPLICATES, &error);
	buf_fini(&text);
	if (status != EX_OK)
		return status;
	if (!check_definition(ctl_input_name(path), definition, &error)) {
		json_decref(definition);
		return EX_DATAERR;
	}
	if (r->args->disabled)
		json_object_set_new(definition, "start", json_false());
	return ctl_remote_send_json(r, "POST", INDEX, definition);
}

int
ctl_indexes_change(struct ctl_remote *r)
{
	const char *action = r->args->action;

	if (strcmp(action, "delete") == 0)
		return ctl_remote_delete(r, INDEX);
	if (strcmp(action, "rights") == 0)
		return ctl_remote_send_json(r, "POST", INDEX "/rights",
		    json_pack("{ss?}", "rights", r->args->words[1]));
	return ctl_remote_post(
	    r, strcmp(action, "start") == 0 ? INDEX "/start" : INDEX "/stop");
}
