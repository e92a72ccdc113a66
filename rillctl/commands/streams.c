/*
 * streams - rillctl streams and rillctl delete.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/command_word.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"

#define PAGE_OF_STREAMS "1000"
#define TIMEOUT_MS      10000
#define HEADER_SIZE     60
#define MUST_EXIST      (-4)

static struct ctl_table
new_table(const struct ctl_args *args)
{
	return (struct ctl_table){.as_json = args->json,
	    .columns = {{"STREAM", "streamId", CTL_TABLE_TEXT},
		{"LAST EVENT", "currentVersion", CTL_TABLE_NUMBER},
		{"UPDATED", "updated", CTL_TABLE_TEXT}}};
}

/*
 * The path of the next page; NULL: this was the last one.  Only the end of the
 * link is taken, since the node may know itself by another address.
 */
static char *
next_path(const json_t *page)
{
	const json_t *link;
	const char *path;
	size_t i;

	json_array_foreach(json_object_get(page, "links"), i, link) {
		path = strstr(ctl_text_of(link, "uri"), "/streams?");
		if (path != NULL && strchr(path, '*') == NULL &&
		    strcmp(ctl_text_of(link, "relation"), "next") == 0)
			return xstrdup(path);
	}
	return NULL;
}

static void
print_streams(struct ctl_table *table, const json_t *streams)
{
	json_t *stream;
	size_t i;

	json_array_foreach(streams, i, stream) {
		json_object_del(stream, "uri");
		if (table->as_json)
			json_object_del(stream, "updated");
	}
	ctl_table_print(table, streams);
}

int
ctl_streams(struct ctl_remote *r)
{
	struct ctl_table table = new_table(r->args);
	char *path = xasprintf("/streams?count=" PAGE_OF_STREAMS "&prefix=%s",
	    r->args->nwords == 0 ? "" : "*");
	int status = EX_OK;
	size_t listed = 0;

	if (!ctl_table_is_aligned()) { /* the names alone */
		table.has_header = true;
		table.columns[1].title = NULL;
	}
	while (status == EX_OK && path != NULL && !ferror(stdout)) {
		r->timeout_ms = TIMEOUT_MS;
		if ((status = ctl_remote_get(r, path)) == EX_OK)
			print_streams(
			    &table, json_object_get(r->document, "streams"));
		listed +=
		    json_array_size(json_object_get(r->document, "streams"));
		free(path);
		path = next_path(r->document);
	}
	free(path);
	/* `streams delete $UNSET` must not look as if it had worked. */
	if (status == EX_OK && listed == 0 && r->args->action == NULL &&
	    r->args->nwords == 1 &&
	    command_word_meant(r->args->words[0]) != NULL)
		return ctl_text_fail(EX_USAGE,
		    "no stream starts with \"%s\"; if that is a command, it is "
		    "mistyped or lacks its stream",
		    r->args->words[0]);
	return status;
}

/* A name comes before all that begin with it. */
int
ctl_streams_show(struct ctl_remote *r)
{
	struct ctl_table table = new_table(r->args);
	int status = ctl_remote_get(r, "/streams?count=1&prefix=*");
	json_t *streams = json_incref(json_object_get(r->document, "streams"));
	json_t *stream = json_array_get(streams, 0);

	if (status == EX_OK &&
	    strcmp(ctl_text_of(stream, "streamId"), r->args->words[0]) != 0)
		status = ctl_text_fail(EX_NOINPUT,
		    "%s does not exist, or you may not read it",
		    r->args->subject);
	if (status == EX_OK && r->args->json &&
	    (status = ctl_remote_get(r, "/streams/*/metadata")) == EX_OK)
		json_object_set(stream, "metadata", r->document);
	if (status == EX_OK)
		print_streams(&table, streams);
	json_decref(streams);
	if (status != EX_OK || r->args->json)
		return status;
	putchar('\n');
	return ctl_metadata_show(r);
}

/*
 * The node would delete a stream that does not exist, and a hard delete would
 * block the misspelt name forever.  So by default the stream must exist.
 */
int
ctl_delete(struct ctl_remote *r)
{
	const struct ctl_args *args = r->args;
	bool must_exist = !ctl_args_has(args, "expect");
	char version[HEADER_SIZE];
	int status;

	snprintf(version, sizeof(version), "ES-ExpectedVersion: %" PRId64,
	    must_exist ? MUST_EXIST : args->expect);
	r->headers[0] = version;
	r->headers[1] = args->hard ? "ES-HardDelete: true" : NULL;
	r->accept = "";
	r->tolerated[0] = 400;
	r->tolerated[1] = 410;
	status = ctl_remote_delete(r, "/streams/*");
	if (must_exist && status == EX_CANTCREAT)
		return ctl_text_fail(
		    EX_NOINPUT, "%s does not exist", args->subject);
	if (r->call.status == 410)
		return ctl_text_fail(status, "%s is already deleted%s",
		    args->subject,
		    must_exist && args->hard
			? "; to make a soft delete permanent, add --expect -2"
			: "");
	if (r->call.status == 400)
		ctl_refusal_report(&r->call, args->subject);
	return status;
}
