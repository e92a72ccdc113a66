#include "config.h"

#include <stdio.h>

#include "lib/json/object.h"
#include "lib/terminal/text.h"
#include "migrate/switch/status.h"
#include "store/process/switch_status.h"

/* over.c describes its record. */
enum err
switch_status_add_connectors(struct txn *tx, void *document)
{
	json_t *record = NULL, *ids = json_array(), *listed, *one;
	const enum err e =
	    tbl_switchover_get_document(tx, SWITCH_OVER, &record);
	const char *id;

	listed = json_object_get(record, "connectors");
	json_object_foreach(listed, id, one) {
		if (object_flag(one, "runs"))
			json_array_append_new(ids, json_string(id));
	}
	if (json_array_size(ids) > 0)
		json_object_set(document, "stoppedConnectors", ids);
	json_decref(ids);
	json_decref(record);
	return e;
}

static void
print_row(const char *name, const char *text)
{
	if (text[0] == '\0')
		return;
	printf("%-12s", name);
	ctl_text_print(stdout, slice_str(text));
	putchar('\n');
}

static const char *
describe_phase(const json_t *d)
{
	if (object_has_text(d, "phase", "following"))
		return "following";
	if (object_has_text(d, "phase", "mirroring"))
		return "mirroring to";
	return object_has_text(d, "phase", "turning_back") ? "turning back to"
							   : "turned back to";
}

static void
print_phase(const char *name, const json_t *d)
{
	const char *peer = object_text(d, "peer");

	printf("%-12s%s ", name, describe_phase(d));
	ctl_text_print(
	    stdout, slice_str(peer[0] != '\0' ? peer : "another server"));
}

static void
print_lag(const json_t *d)
{
	const long long events = ctl_text_number(d, "lagEvents");

	printf("%lld event%s, %.1f s", events, events == 1 ? "" : "s",
	    json_number_value(json_object_get(d, "lagSeconds")));
}

/* Figures that are not current say so. */
static void
print_figures(const json_t *d)
{
	const bool is_current = object_has_text(d, "state", "running");

	printf("%-12s", "lag");
	print_lag(d);
	if (is_current)
		printf("; copying %lld a second\n",
		    ctl_text_number(d, "eventsPerSecond"));
	else
		puts(", when it was last known");
	printf("%-12s%lld, with %d %% compared\n", "differences",
	    ctl_text_number(d, "differences"),
	    (int)(100 * json_number_value(json_object_get(d, "compared"))));
	if (!is_current)
		print_row("reported", object_text(d, "reported"));
}

static void
print_connectors(const json_t *d)
{
	const json_t *ids = json_object_get(d, "stoppedConnectors"), *id;
	size_t i;

	json_array_foreach(ids, i, id) {
		printf("%-12s", i == 0 ? "connectors" : "");
		ctl_text_print(stdout, slice_str(json_string_value(id)));
		puts(": stopped on the old server by `rillctl switch over`");
	}
	if (ids != NULL)
		print_row(
		    "", object_flag(d, "acceptsWrites")
			    ? "If that command has ended, repeat it, to start "
			      "them here."
			    : "If that command has ended, repeat it, or start "
			      "them there: POST /connectors/ID/start");
}

void
switch_status_print(const json_t *d)
{
	if (object_has_text(d, "phase", "none")) {
		puts("this node neither follows nor mirrors another server");
		print_connectors(d);
		print_row("next", object_text(d, "advice"));
		return;
	}
	print_phase("phase", d);
	putchar('\n');
	print_row(
	    "writes", object_flag(d, "acceptsWrites") ? "accepted" : "refused");
	print_row("state", object_text(d, "state"));
	print_row("reason", object_text(d, "reason"));
	if (json_object_get(d, "state") != NULL)
		print_figures(d);
	print_connectors(d);
	print_row("next", object_text(d, "advice"));
}

void
switch_status_print_line(const json_t *d)
{
	if (d == NULL || object_has_text(d, "phase", "none"))
		return;
	print_phase("switch", d);
	if (object_has_text(d, "state", "running")) {
		fputs(": lag ", stdout);
		print_lag(d);
		printf("; %lld differences", ctl_text_number(d, "differences"));
	} else if (json_object_get(d, "state") != NULL) {
		fputs(": ", stdout);
		ctl_text_print(stdout, slice_str(object_text(d, "state")));
	}
	putchar('\n');
}
