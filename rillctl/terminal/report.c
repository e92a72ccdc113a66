#include "config.h"

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/terminal/report.h"
#include "store/maintenance/scavenge.h"

double
ctl_report_mib(const json_t *line, const char *name)
{
	return (double)ctl_text_number(line, name) / 1048576;
}

/* NULL: it is not known. */
static const json_t *
find_master(const json_t *members)
{
	const json_t *m, *found = NULL;
	size_t i;

	json_array_foreach(members, i, m) {
		if (ctl_text_of(m, "role")[0] == 'm' &&
		    json_is_integer(json_object_get(m, "position")))
			found = m;
	}
	return found;
}

static uint64_t
count_events(const json_t *m)
{
	return (uint64_t)ctl_text_number(m, "position") -
	       (uint64_t)ctl_text_number(m, "skippedPositions");
}

/* How many events a member is behind the master, if both are known. */
static void
add_lag(json_t *m, const json_t *master)
{
	const json_t *at = json_object_get(m, "position");
	json_int_t lag = (json_int_t)(count_events(master) - count_events(m));

	if (json_is_integer(at) && master != NULL)
		json_object_set_new(m, "behind", json_integer(MAX(lag, 0)));
}

/* What sets a node apart from a member that votes. */
static const char *
note_on(const json_t *m)
{
	if (json_is_false(json_object_get(m, "isMember")))
		return " (not a member)";
	return json_is_false(json_object_get(m, "isVoter")) ? " (does not vote)"
							    : "";
}

/* An unlisted node is shown by the address that "forget" takes. */
static void
add_cells(json_t *m)
{
	const char *url = ctl_text_of(m, "url"), *role = ctl_text_of(m, "role");

	if (url[0] == '\0' || strcmp(role, "unlisted") == 0)
		url = ctl_text_of(m, "listen");
	if (role[0] == '\0')
		json_object_set_new(m, "role", json_string("unknown"));
	json_object_set_new(m, "where",
	    json_sprintf("%s%s%s", url,
		json_is_true(json_object_get(m, "isSelf")) ? " (this node)"
							   : "",
		note_on(m)));
}

static void
print_number(const json_t *m, const char *name)
{
	if (json_is_integer(json_object_get(m, name)))
		printf("  %12lld", ctl_text_number(m, name));
	else
		printf("  %12s", "-");
}

static void
print_members_for_script(const json_t *members)
{
	const json_t *m;
	size_t i;

	printf("%-8s  %12s  %12s  %12s  %s\n", "role", "position", "behind",
	    "heard ms ago", "url");
	json_array_foreach(members, i, m) {
		printf("%-8s", ctl_text_of(m, "role"));
		print_number(m, "position");
		print_number(m, "behind");
		print_number(m, "ageMs");
		fputs("  ", stdout);
		ctl_text_print(stdout, slice_str(ctl_text_of(m, "where")));
		putchar('\n');
	}
}

void
ctl_report_cluster(json_t *members, bool as_json)
{
	bool is_alone =
	    ctl_text_of(json_array_get(members, 0), "listen")[0] == '\0';
	struct ctl_table table = {.as_json = as_json,
	    .columns = {{"ROLE", "role", CTL_TABLE_TEXT},
		{"POSITION", "position", CTL_TABLE_NUMBER},
		{"BEHIND", "behind", CTL_TABLE_NUMBER},
		{"SEEN (MS AGO)", "ageMs", CTL_TABLE_NUMBER},
		{"URL", "where", CTL_TABLE_TEXT},
		{is_alone ? NULL : "ADDRESS", "listen", CTL_TABLE_TEXT}}};
	const json_t *master = find_master(members);
	json_t *m;
	size_t i;

	json_array_foreach(members, i, m) {
		add_lag(m, master);
		if (!as_json)
			add_cells(m);
	}
	if (as_json || ctl_table_is_aligned())
		ctl_table_print(&table, members);
	else
		print_members_for_script(members);
}

void
ctl_report_scavenging(const json_t *line)
{
	fputc('\r', stderr);
	ctl_text_print(stderr, slice_str(ctl_text_of(line, "phase")));
	fprintf(stderr, ": %lld streams, %lld events, %.1f MiB \033[K",
	    ctl_text_number(line, "streams"), ctl_text_number(line, "events"),
	    ctl_report_mib(line, "bytes"));
}

void
ctl_report_scavenged(const json_t *r, bool as_json)
{
	if (as_json) {
		ctl_text_print_document(r);
		return;
	}
	printf("streams     %lld checked\n", ctl_text_number(r, "streams"));
	printf("removed     %lld events, %.1f MiB of records\n",
	    ctl_text_number(r, "events"), ctl_report_mib(r, "bytes"));
	printf("forgotten   %lld event ids\n", ctl_text_number(r, "ids"));
	printf("tables      %.1f MiB before, %.1f MiB now\n",
	    ctl_report_mib(r, "bytesBefore"), ctl_report_mib(r, "bytesAfter"));
	printf("time        %.1f s\n",
	    (double)ctl_text_number(r, "milliseconds") / 1000);
	if (ctl_text_number(r, "heldBack") > 0)
		printf("held back   %lld " SCAVENGE_HELD_TEXT "\n",
		    ctl_text_number(r, "heldBack"));
	if (ctl_text_number(r, "damaged") > 0)
		printf("damaged     %lld places left unchanged; "
		       "`rillctl purge-status` names them\n",
		    ctl_text_number(r, "damaged"));
}

void
ctl_report_backup(const json_t *b, bool as_json)
{
	const char *reason = ctl_text_of(b, "reason");

	if (as_json) {
		ctl_text_print_document(b);
		return;
	}
	printf("%s, %.1f MiB%s%s\n",
	    json_is_true(json_object_get(b, "isIncrement"))
		? "an incremental backup"
		: "a full backup",
	    ctl_report_mib(b, "bytes"), reason[0] == '\0' ? "" : ": ", reason);
}

void
ctl_report_copy(const json_t *status)
{
	if (json_is_true(json_object_get(status, "isCopy")))
		puts("copy        yes: it changes no backup, runs no connector "
		     "and joins no cluster");
}
