#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/object.h"
#include "lib/node_client/address.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "rillctl/client/local_node.h"
#include "rillctl/client/problems.h"
#include "rillctl/client/remote.h"
#include "rillctl/options/args.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"

#define MAX_PRINTED  10 /* of one kind */
#define PING_SECONDS 5

/* Frees the list. */
static json_t *
describe_list(struct problems *list, enum problem_sight sight)
{
	json_t *document = problems_describe(list, sight);
	json_t *items = json_incref(json_object_get(document, "problems"));

	json_decref(document);
	problems_fini(list);
	return items;
}

/*
 * The agent cannot tell whether the web server, the gateway and the workers
 * answer.  A refusal counts as an answer.  No password is sent, so any
 * certificate will do.
 */
static void
check_serving(struct problems *list, const struct conf *conf)
{
	struct ctl_address address = {
	    .url = ctl_local_node_url(conf), .trusts_any = true};
	struct ctl_call call = {.path = "/ping", .seconds = PING_SECONDS};
	struct ctl_http *http;

	if (address.url == NULL)
		return;
	http = ctl_http_open(&address);
	if (ctl_http_call(http, &call) != ERR_OK &&
	    (call.is_transient || call.cause == CTL_HTTP_NO_HOST))
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_NOT_SERVING,
			      .cause = slice_str(call.why)});
	ctl_http_close(&http);
	ctl_address_fini(&address);
}

json_t *
ctl_problems_of_folder(const struct conf *conf, bool pings)
{
	struct problems list = {0};

	problems_ask(&list, conf);
	if (pings && list.counts[PROBLEM_AGENT_SILENT] == 0 &&
	    list.counts[PROBLEM_NOT_SERVING] == 0)
		check_serving(&list, conf);
	return describe_list(&list, PROBLEM_SEES_ALL);
}

/* A node of version 0.5 names a few kinds, and only there. */
static json_t *
read_metrics(struct slice text)
{
	struct problems list = {0};
	enum problem_kind k;
	char *line;

	for (k = 0; k < PROBLEM_KINDS && text.n > 0; k++) {
		line = xasprintf(
		    "\nrill_problem{kind=\"%s\"} 1\n", problem_kind_name(k));
		if (memmem(text.p, text.n, line, strlen(line)) != NULL)
			problems_add(&list, &(struct problem){.kind = k});
		free(line);
	}
	return describe_list(&list, PROBLEM_SEES_KINDS);
}

json_t *
ctl_problems_of_remote(struct ctl_remote *r)
{
	json_t *list;

	r->is_optional = true;
	if (ctl_remote_get(r, "/problems") == EX_OK) {
		list = json_object_get(r->document, "problems");
		return json_is_array(list) ? json_incref(list) : NULL;
	}
	if (r->call.status != 404)
		return NULL;
	r->accept = "text/plain";
	r->is_optional = true;
	return ctl_remote_get(r, "/metrics") == EX_OK
		   ? read_metrics(buf_slice(&r->text))
		   : NULL;
}

static void
print_line(FILE *out, const char *title, const char *text)
{
	if (*text == '\0')
		return;
	fprintf(out, "  %-9s ", title);
	ctl_text_print(out, slice_str(text));
	fputc('\n', out);
}

static void
print_problem(FILE *out, const json_t *p)
{
	char *title = xasprintf("%s %s: %s", object_text(p, "severity"),
	    object_text(p, "kind"), object_text(p, "summary"));

	fputc('\n', out);
	ctl_text_print(out, slice_str(title));
	fputc('\n', out);
	print_line(out, "name", object_text(p, "name"));
	print_line(out, "stream", object_text(p, "stream"));
	print_line(out, "since", object_text(p, "since"));
	print_line(out, "cause", object_text(p, "cause"));
	print_line(out, "advice", object_text(p, "advice"));
	free(title);
}

/* Those of one kind follow each other. */
static void
print_list(FILE *out, const json_t *list)
{
	const json_t *p;
	size_t i, run = 0;

	json_array_foreach(list, i, p) {
		if (++run <= MAX_PRINTED)
			print_problem(out, p);
		if (object_has_text(json_array_get(list, i + 1), "kind",
			object_text(p, "kind")))
			continue;
		if (run > MAX_PRINTED)
			fprintf(out,
			    "\n%zu more of this kind; `rillctl status --json` "
			    "lists them\n",
			    run - MAX_PRINTED);
		run = 0;
	}
}

void
ctl_problems_warn_of_cluster(json_t *list)
{
	static const enum problem_kind kinds[] = {PROBLEM_DAMAGED,
	    PROBLEM_CONFLICT, PROBLEM_STALLED, PROBLEM_MEMBER_STALLED,
	    PROBLEM_SET_ASIDE};
	const json_t *p;
	size_t i, k;

	json_array_foreach(list, i, p)
		for (k = 0; k < ARRAY_SIZE(kinds); k++)
			if (object_has_text(
				p, "kind", problem_kind_name(kinds[k])))
				ctl_text_fail(0, "%s %s",
				    object_text(p, "summary"),
				    object_text(p, "advice"));
	json_decref(list);
}

int
ctl_problems_conclude(const struct ctl_args *args, const json_t *list)
{
	const size_t n = json_array_size(list);

	if (!args->json && list == NULL)
		puts("problems    not known; sign in as a member of $ops or "
		     "$admins");
	else if (!args->json && n == 0)
		puts("problems    none");
	else if (!args->json)
		printf("problems    %zu\n", n);
	fflush(stdout);
	print_list(args->json ? stderr : stdout, list);
	if (!args->check)
		return EX_OK;
	if (list == NULL)
		return ctl_text_fail(EX_NOPERM,
		    "the node does not show its problems to this caller");
	return n > 0 ? EXIT_FAILURE : EX_OK;
}

void
ctl_problems_add_to(json_t *document, json_t *list)
{
	json_t *kinds = json_array();
	const json_t *p;
	size_t i;

	json_array_foreach(list, i, p)
		if (!object_has_text(json_array_get(list, i + 1), "kind",
			object_text(p, "kind")))
			json_array_append(kinds, json_object_get(p, "kind"));
	json_object_set_new(document, "problems", kinds);
	json_object_set(document, "problemDetails", list);
}
