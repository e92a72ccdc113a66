/*
 * projections - rillctl projections.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/options/settings.h"

#define PROJECTION "/projection/*"
#define PATH_SIZE  120

/* Only one that runs has progress worth showing. */
static void
add_percent(json_t *projection)
{
	double done =
	    json_number_value(json_object_get(projection, "progress"));

	if (done >= 0 &&
	    slice_is(slice_str(ctl_text_of(projection, "status")), "Running"))
		json_object_set_new(
		    projection, "percent", json_sprintf("%.1f%%", done));
}

static void
print_projections(json_t *projections, bool as_json)
{
	struct ctl_table table = {.as_json = as_json,
	    .columns = {{"NAME", "name", CTL_TABLE_TEXT},
		{"MODE", "mode", CTL_TABLE_TEXT},
		{"STATUS", "status", CTL_TABLE_TEXT},
		{"PROGRESS", "percent", CTL_TABLE_NUMBER},
		{"EVENTS", "eventsProcessedAfterRestart", CTL_TABLE_NUMBER},
		{"REASON", "stateReason", CTL_TABLE_PROSE}}};
	size_t i;

	for (i = 0; !as_json && i < json_array_size(projections); i++)
		add_percent(json_array_get(projections, i));
	ctl_table_print(&table, projections);
}

int
ctl_projections_list(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, "/projections/any");

	if (status == EX_OK)
		print_projections(
		    json_object_get(r->document, "projections"), r->args->json);
	return status;
}

/* The node leaves out settings that are false. */
static void
add_switches(json_t *config)
{
	json_t *off =
	    json_pack("{s:b, s:b}", "emitEnabled", 0, "trackEmittedStreams", 0);

	json_object_update_missing(config, off);
	json_decref(off);
}

/* The roles are printed as "projections set" takes them. */
static void
print_rights(const json_t *projection)
{
	const json_t *roles = json_object_get(projection, "rights"), *role;
	const json_int_t skipped =
	    json_integer_value(json_object_get(projection, "unreadable"));
	size_t i;

	json_array_foreach(roles, i, role) {
		fputs(i == 0 ? "rights=" : ",", stdout);
		ctl_text_print(stdout,
		    slice(json_string_value(role), json_string_length(role)));
	}
	if (i > 0)
		putchar('\n');
	if (skipped > 0)
		printf("\nEvents skipped for lack of rights: %lld\n",
		    (long long)skipped);
}

int
ctl_projections_show(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, PROJECTION);
	json_t *one;

	if (status != EX_OK)
		return status;
	one = json_pack("[O]", r->document);
	if ((status = ctl_remote_get(r, PROJECTION "/config")) == EX_OK) {
		add_switches(r->document);
		json_object_set(json_array_get(one, 0), "config", r->document);
		print_projections(one, r->args->json);
	}
	if (status == EX_OK && !r->args->json) {
		putchar('\n');
		ctl_settings_print(r->document);
		print_rights(json_array_get(one, 0));
	}
	json_decref(one);
	return status;
}

/* Exactly as it is stored, except on a terminal. */
int
ctl_projections_source(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, PROJECTION "/query?config=yes");
	const json_t *query = json_object_get(r->document, "query");
	struct slice source =
	    slice(json_string_value(query), json_string_length(query));

	if (status != EX_OK)
		return status;
	if (r->args->json)
		ctl_text_print_document(r->document);
	else if (ctl_table_is_aligned())
		ctl_text_print_lines(stdout, source);
	else if (source.n > 0)
		fwrite(source.p, 1, source.n, stdout);
	return EX_OK;
}

/* The state or the result, whichever the command is called. */
int
ctl_projections_state(struct ctl_remote *r)
{
	const struct ctl_args *args = r->args;
	char *partition = ctl_http_escape(
	    slice_str(args->partition == NULL ? "" : args->partition));
	char *path =
	    xasprintf(PROJECTION "/%s?partition=%s", args->action, partition);
	int status = ctl_remote_get(r, path);

	free(path);
	free(partition);
	if (status != EX_OK)
		return status;
	if (r->text.n > 0) {
		ctl_text_print_json(buf_slice(&r->text));
		return EX_OK;
	}
	if (args->partition != NULL)
		return ctl_text_fail(EX_NOINPUT,
		    "%s has no %s for partition \"%s\"", args->subject,
		    args->action, args->partition);
	return ctl_text_fail(EX_NOINPUT,
	    "%s has no %s yet; if it is partitioned, add --partition",
	    args->subject, args->action);
}

static int
send_source(struct ctl_remote *r, const char *method, const char *path)
{
	struct buf source = {0};
	int status = ctl_input_read_text(&source, r->args->words[1]);

	r->headers[0] = "Content-Type: application/javascript";
	if (status == EX_OK && !buf_failed(&source))
		status = ctl_remote_send(r, method, path, buf_slice(&source));
	buf_fini(&source);
	return status;
}

int
ctl_projections_create(struct ctl_remote *r)
{
	const struct ctl_args *args = r->args;
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/projections/%s?name=*%s%s%s",
	    args->once ? "onetime" : "continuous",
	    args->emit || args->track ? "&emit=yes" : "",
	    args->track ? "&trackemittedstreams=yes" : "",
	    args->disabled ? "&enabled=no" : "");
	return send_source(r, "POST", path);
}

int
ctl_projections_change(struct ctl_remote *r)
{
	return send_source(r, "PUT",
	    r->args->emit ? PROJECTION "/query?emit=yes" : PROJECTION "/query");
}

int
ctl_projections_set(struct ctl_remote *r)
{
	json_t *settings =
	    ctl_settings_read(r->args->words + 1, ctl_settings_of_projection);

	return settings == NULL ? EX_DATAERR
				: ctl_remote_send_json(
				      r, "PUT", PROJECTION "/config", settings);
}

int
ctl_projections_control(struct ctl_remote *r)
{
	if (strcmp(r->args->action, "reset") == 0)
		return ctl_remote_post(r, PROJECTION "/command/reset");
	return ctl_remote_post(r, strcmp(r->args->action, "start") == 0
				      ? PROJECTION "/command/enable"
				      : PROJECTION "/command/disable");
}

int
ctl_projections_delete(struct ctl_remote *r)
{
	return ctl_remote_delete(r, r->args->with_streams ? PROJECTION
					"?deleteEmittedStreams=yes"
							  : PROJECTION);
}
