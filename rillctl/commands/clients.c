#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/config/conf.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/process/stats/clients.h"

static void
print_text(const char *before, const char *text)
{
	fputs(before, stdout);
	ctl_text_print(stdout, slice_str(text));
}

static void
print_call(const json_t *call)
{
	const char *stream = ctl_text_of(call, "stream"),
		   *group = ctl_text_of(call, "group");

	print_text("    ", ctl_text_of(call, "kind"));
	if (stream[0] != '\0')
		print_text(group[0] == '\0' ? " to " : " of ", stream);
	if (group[0] != '\0')
		print_text(" in group ", group);
	print_text(" since ", ctl_text_of(call, "since"));
	printf(", %lld sent", ctl_text_number(call, "sent"));
	if (group[0] != '\0')
		printf(", %lld held", ctl_text_number(call, "held"));
	putchar('\n');
}

static void
print_client(const json_t *client)
{
	const char *name = ctl_text_of(client, "name"),
		   *login = ctl_text_of(client, "login"),
		   *address = ctl_text_of(client, "address");
	long long port = ctl_text_number(client, "port"),
		  calls = ctl_text_number(client, "calls");
	const json_t *call;
	size_t i;

	print_text("", name[0] == '\0' ? "(no name)" : name);
	if (login[0] != '\0')
		print_text(" as ", login);
	if (address[0] != '\0')
		print_text(" from ", address);
	if (port != 0)
		printf(" port %lld", port);
	print_text(" since ", ctl_text_of(client, "since"));
	printf(", %lld call%s", calls, calls == 1 ? "" : "s");
	print_text(", the last ", ctl_text_of(client, "last"));
	putchar('\n');
	json_array_foreach(json_object_get(client, "open"), i, call) {
		print_call(call);
	}
}

/* Such as "consumer order-42/billing (3 in flight)". */
static json_t *
describe_call(const json_t *call)
{
	const char *kind = ctl_text_of(call, "kind"),
		   *stream = ctl_text_of(call, "stream"),
		   *group = ctl_text_of(call, "group");

	if (group[0] != '\0')
		return json_sprintf("%s %s/%s (%lld in flight)", kind, stream,
		    group, ctl_text_number(call, "held"));
	return json_sprintf("%s%s%s (%lld sent)", kind,
	    stream[0] == '\0' ? "" : " ", stream,
	    ctl_text_number(call, "sent"));
}

/* A row for each open call; the first also has the client. */
static void
add_rows(json_t *rows, json_t *client)
{
	const json_t *call;
	json_t *row = client;
	size_t i;

	json_array_append(rows, client);
	json_array_foreach(json_object_get(client, "open"), i, call) {
		if (i > 0)
			json_array_append_new(rows, row = json_object());
		json_object_set_new(row, "call", describe_call(call));
	}
}

static void
print_clients(const json_t *all, bool as_json)
{
	struct ctl_table table = {.columns = {{"NAME", "name", CTL_TABLE_TEXT},
				      {"LOGIN", "login", CTL_TABLE_TEXT},
				      {"ADDRESS", "address", CTL_TABLE_TEXT},
				      {"PORT", "port", CTL_TABLE_NUMBER},
				      {"SINCE", "since", CTL_TABLE_TEXT},
				      {"CALLS", "calls", CTL_TABLE_NUMBER},
				      {"LAST CALL", "last", CTL_TABLE_TEXT},
				      {"OPEN", "call", CTL_TABLE_TEXT}}};
	json_t *rows = json_array(), *client;
	size_t i;

	json_array_foreach(all, i, client) {
		if (as_json)
			ctl_text_print_document(client);
		else if (ctl_table_is_aligned())
			add_rows(rows, client);
		else
			print_client(client);
	}
	if (json_array_size(rows) > 0)
		ctl_table_print(&table, rows);
	else if (!as_json && json_array_size(all) == 0)
		puts("nobody has called this node by gRPC or TCP for 10 "
		     "minutes");
	json_decref(rows);
}

int
ctl_clients(const struct ctl_args *args)
{
	const char *dir = args->conf->data;
	struct clients_list list;
	json_t *all;

	if (access(dir, X_OK) != 0 || clients_list_read(&list, dir) != ERR_OK)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", dir, strerror(errno));
	all = clients_list_json(&list);
	clients_list_fini(&list);
	print_clients(all, args->json);
	json_decref(all);
	return EX_OK;
}

int
ctl_clients_remote(struct ctl_remote *r)
{
	int status = ctl_remote_get(r, "/clients");

	if (status == EX_OK)
		print_clients(r->document, r->args->json);
	return status;
}
