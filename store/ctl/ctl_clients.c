#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "store/base/conf.h"
#include "store/ctl/ctl_args.h"
#include "store/ctl/ctl_commands.h"
#include "store/ctl/ctl_text.h"
#include "store/node/clients_list.h"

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

	printf("    %s", ctl_text_of(call, "kind"));
	if (stream[0] != '\0')
		print_text(group[0] == '\0' ? " to " : " of ", stream);
	if (group[0] != '\0')
		print_text(" in group ", group);
	printf(" since %s, %lld sent", ctl_text_of(call, "since"),
	    ctl_text_number(call, "sent"));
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
	printf(" since %s, %lld call%s, the last %s\n",
	    ctl_text_of(client, "since"), calls, calls == 1 ? "" : "s",
	    ctl_text_of(client, "last"));
	json_array_foreach(json_object_get(client, "open"), i, call) {
		print_call(call);
	}
}

int
ctl_clients(const struct ctl_args *args)
{
	const char *dir = args->conf->data;
	struct clients_list list;
	json_t *all, *client;
	size_t i;

	if (access(dir, X_OK) != 0 || clients_list_read(&list, dir) != ERR_OK)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", dir, strerror(errno));
	all = clients_list_json(&list);
	clients_list_fini(&list);
	json_array_foreach(all, i, client) {
		if (args->json)
			ctl_text_print_document(client);
		else
			print_client(client);
	}
	if (!args->json && json_array_size(all) == 0)
		puts("nobody has called this node by gRPC or TCP for 10 "
		     "minutes");
	json_decref(all);
	return EX_OK;
}
