#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/cluster.h"
#include "tests/simulation/commands.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/world/trace.h"

static void *
run_command(void *request)
{
	struct process *p = &this_node()->process;
	struct cluster_call call = {.request = request};
	char *text = json_dumps(request, JSON_COMPACT);
	enum err e;

	trace("is told %s", text);
	e = cluster_command(p->cluster, &call);
	trace("answers %s: %s", text, e == ERR_OK ? "done" : call.why);
	p->commands--;
	json_decref(call.result);
	json_decref(request);
	free(text);
	return NULL;
}

static bool
start_command(struct node *n, json_t *request)
{
	if (n->process.cluster == NULL) {
		json_decref(request);
		return false;
	}
	n->process.commands++;
	thread_start(&n->machine, run_command, request);
	return true;
}

bool
command_add(struct node *n, const char *address)
{
	return start_command(
	    n, json_pack("{ssss}", "command", "add", "address", address));
}

bool
command_remove(struct node *n, const char *address)
{
	return start_command(
	    n, json_pack("{ssss}", "command", "remove", "address", address));
}

bool
command_replace(struct node *n, const char *old, const char *address)
{
	return start_command(n, json_pack("{ssssss}", "command", "replace",
				    "address", old, "with", address));
}

bool
command_step_down(struct node *n)
{
	return start_command(n, json_pack("{ss}", "command", "step_down"));
}

bool
command_rebuild(struct node *n, bool is_forced)
{
	return start_command(n, json_pack("{ssso*}", "command", "rebuild",
				    "force", is_forced ? json_true() : NULL));
}

bool
command_rejoin(struct node *n)
{
	return start_command(n, json_pack("{ss}", "command", "rejoin"));
}

bool
commands_are_running(void)
{
	for (const struct node *n = nodes; n < NODES_END; n++)
		if (n->process.commands > 0)
			return true;
	return false;
}
