/*
 * connectors - rillctl connectors.
 */
#include "config.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/json/base64.h"
#include "lib/json/object.h"
#include "lib/spelling.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/options/settings.h"
#include "store/connectors/settings.h"

#define CONNECTOR "/connectors/*"

/* Add the members that the table shows. */
static void
summarize(json_t *item)
{
	const json_t *error = json_object_get(item, "errorDetails");
	const char *state = strrchr(object_text(item, "state"), '_');
	char word[SPELLING_SIZE];

	spelling_fold(word, slice_str(error == NULL && state != NULL
					  ? state
					  : object_text(error, "code")));
	json_object_set_new(item, "status", json_string(word));
	json_object_set(item, "error", json_object_get(error, "message"));
}

static void
print_connectors(json_t *items, bool as_json)
{
	struct ctl_table table = {.as_json = as_json,
	    .columns = {{"ID", "connectorId", CTL_TABLE_TEXT},
		{"TYPE", "instanceTypeName", CTL_TABLE_TEXT},
		{"STATUS", "status", CTL_TABLE_TEXT},
		{"POSITION", "position", CTL_TABLE_NUMBER},
		{"DELIVERED", "delivered", CTL_TABLE_NUMBER},
		{"LAG", "lag", CTL_TABLE_NUMBER},
		{"PARKED", "parked", CTL_TABLE_NUMBER},
		{"ERROR", "error", CTL_TABLE_PROSE}}};
	size_t i;

	for (i = 0; !as_json && i < json_array_size(items); i++)
		summarize(json_array_get(items, i));
	ctl_table_print(&table, items);
}

int
ctl_connectors_list(struct ctl_remote *r)
{
	const int status =
	    ctl_remote_get(r, "/connectors?paging.pageSize=1000000");

	if (status == EX_OK)
		print_connectors(
		    json_object_get(r->document, "items"), r->args->json);
	return status;
}

int
ctl_connectors_show(struct ctl_remote *r)
{
	const int status = ctl_remote_get(r, CONNECTOR);
	const char *key;
	json_t *one, *value;

	if (status != EX_OK)
		return status;
	one = json_pack("[O]", r->document);
	print_connectors(one, r->args->json);
	json_decref(one);
	if (r->args->json)
		return EX_OK;
	if (!object_has_text(r->document, "lastError", "")) {
		fputs("\nlast error, at ", stdout);
		ctl_text_print(stdout,
		    slice_str(object_text(r->document, "lastErrorTime")));
		fputs(": ", stdout);
		ctl_text_print_lines(
		    stdout, slice_str(object_text(r->document, "lastError")));
	}
	putchar('\n');
	json_object_foreach(
	    json_object_get(r->document, "settings"), key, value) {
		ctl_text_print(stdout, slice_str(key));
		fputs(json_string_length(value) > 0 ? "=" : "=\n", stdout);
		if (json_string_length(value) > 0)
			ctl_text_print_lines(
			    stdout, slice_str(json_string_value(value)));
	}
	return EX_OK;
}

/* The API wants two settings in Base64, which nobody keeps in a file. */
static int
set_from_file(json_t *settings, const char *key, const char *path)
{
	struct buf text = {0}, encoded = {0};
	int status = ctl_input_read_text(&text, path);
	struct slice value = slice_trim(buf_slice(&text));

	if (strcasecmp(key, "transformer:function") == 0 ||
	    strcasecmp(key, "reducer:mappings") == 0) {
		base64_add(&encoded, value);
		value = buf_slice(&encoded);
	}
	if (status == EX_OK && value.n == 0)
		status = ctl_text_fail(
		    EX_DATAERR, "%s is empty", ctl_input_name(path));
	if (status == EX_OK && (buf_failed(&text) || buf_failed(&encoded) ||
				   json_object_set_new(settings, key,
				       json_stringn(value.p, value.n)) != 0))
		status = ctl_text_fail(
		    EX_DATAERR, "%s is not UTF-8", ctl_input_name(path));
	buf_fini(&text);
	buf_fini(&encoded);
	return status;
}

/* The node ignores keys that it does not know, as KurrentDB does. */
static bool
check_key(const char *key)
{
	struct spelling s = {.typed = key};
	const char *known;
	size_t i;

	for (i = 0; (known = connector_setting_name(i)) != NULL; i++) {
		if (strcasecmp(key, known) == 0)
			return true;
		spelling_consider(&s, known);
	}
	if (strncasecmp(key, SETTING_HEADERS, strlen(SETTING_HEADERS)) == 0)
		return true;
	ctl_text_unknown(&s, "setting", "");
	return false;
}

static int
apply_setting(json_t *settings, const char *key, const char *value)
{
	const char *name;
	json_t *old;
	void *next;

	if (setting_find(settings, key) == NULL && !check_key(key))
		return EX_USAGE;
	json_object_foreach_safe(settings, next, name, old)
	{
		if (strcasecmp(name, key) == 0)
			json_object_del(settings, name);
	}
	if (*value == '@')
		return set_from_file(settings, key, value + 1);
	if (*value != '\0' &&
	    json_object_set_new(settings, key, json_string(value)) != 0)
		return ctl_text_fail(EX_DATAERR, "%s is not UTF-8", key);
	return EX_OK;
}

/* Apply the words to the settings, which are dropped, and send them. */
static int
send_settings(struct ctl_remote *r, json_t *settings, char **words, bool is_new)
{
	int status = EX_OK;
	size_t n;
	char *key;

	for (; status == EX_OK && *words != NULL; words++) {
		n = strcspn(*words, "=");
		key = xstrndup(*words, n);
		status = (*words)[n] == '='
			     ? apply_setting(settings, key, *words + n + 1)
			     : ctl_text_fail(EX_USAGE,
				   "each setting must be "
				   "SETTING=VALUE or SETTING=@FILE");
		free(key);
	}
	if (status == EX_OK)
		status = ctl_remote_send_json(r, is_new ? "POST" : "PUT",
		    is_new ? CONNECTOR : CONNECTOR "/settings",
		    json_pack("{sO}", "settings", settings));
	json_decref(settings);
	return status;
}

int
ctl_connectors_create(struct ctl_remote *r)
{
	json_t *settings = json_object();

	json_object_set_new(
	    settings, "instanceTypeName", json_string(r->args->words[1]));
	return send_settings(r, settings, r->args->words + 2, true);
}

int
ctl_connectors_set(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, CONNECTOR);
	const bool runs =
	    !object_has_text(r->document, "state", "CONNECTOR_STATE_STOPPED");

	if (status == EX_OK)
		status = send_settings(r,
		    json_copy(json_object_get(r->document, "settings")),
		    r->args->words + 1, false);
	if (status == EX_OK && runs && !r->args->json)
		printf(
		    "This takes effect with: rillctl connectors restart %s\n",
		    r->args->words[0]);
	return status;
}

int
ctl_connectors_start(struct ctl_remote *r)
{
	return ctl_remote_post(
	    r, r->args->nwords > 1 ? CONNECTOR "/start/*" : CONNECTOR "/start");
}

int
ctl_connectors_stop(struct ctl_remote *r)
{
	const int status = ctl_remote_post(r, CONNECTOR "/stop");

	if (status != EX_OK || strcmp(r->args->action, "stop") == 0)
		return status;
	return strcmp(r->args->action, "reset") == 0
		   ? ctl_remote_post(r, CONNECTOR "/reset")
		   : ctl_connectors_start(r);
}

int
ctl_connectors_test(struct ctl_remote *r)
{
	const int status = ctl_remote_post(r, CONNECTOR "/test");
	const bool is_ok = object_flag(r->document, "ok");

	if (status != EX_OK)
		return status;
	if (r->args->json)
		ctl_text_print_document(r->document);
	else if (is_ok)
		ctl_text_print_lines(
		    stdout, slice_str(object_text(r->document, "message")));
	else
		ctl_text_complain(object_text(r->document, "message"));
	return is_ok ? EX_OK : EX_UNAVAILABLE;
}

int
ctl_connectors_delete(struct ctl_remote *r)
{
	return ctl_remote_delete(r, CONNECTOR);
}
