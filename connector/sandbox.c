#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "connector/sandbox.h"
#include "lib/spawn.h"

#define MAX_MEMORY    ((uint64_t)768 << 20)
#define MAX_ARGUMENTS 16

static const char program[] = {
#include "connector/sandbox.inc"
    '\0'};

static const char rules_text[] = {
#include "connector/sandbox_rules.inc"
    '\0'};

/* An array of texts, which is never freed. */
static const json_t *
find_rule(const char *name)
{
	static json_t *rules;

	if (rules == NULL)
		rules = json_loads(rules_text, 0, NULL);
	assert(json_is_array(json_object_get(rules, name)));
	return json_object_get(rules, name);
}

bool
sandbox_is_last_attempt(size_t attempt)
{
	return attempt >= json_array_size(find_rule("permissionFlags"));
}

/* Its errors are discarded, since a crash would print events there. */
pid_t
sandbox_start(int socket, size_t attempt)
{
	const char *arguments[MAX_ARGUMENTS] = {
	    "node", "--input-type=module", "--eval", program};
	const json_t *flags = find_rule("flags"), *flag;
	struct spawn s = {.path = "nodejs",
	    .arguments = arguments,
	    .environment = (const char *[]){NULL},
	    .input = socket,
	    .output = socket,
	    .errors = SPAWN_NULL,
	    .closes_others = true};
	size_t i, n = 4;
	pid_t pid;

	assert(n + json_array_size(flags) + 1 < MAX_ARGUMENTS);
	json_array_foreach(flags, i, flag) {
		arguments[n++] = json_string_value(flag);
	}
	arguments[n] = json_string_value(
	    json_array_get(find_rule("permissionFlags"), attempt));
	if ((pid = spawn_fork(SIGKILL)) != 0)
		return pid;
	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	spawn_exec(&s);
	spawn_exec(&(struct spawn){.path = "node",
	    .arguments = arguments,
	    .environment = s.environment});
	_exit(SPAWN_FAILED);
}

bool
sandbox_confine(pid_t pid)
{
	const json_t *name;
	size_t i;

	json_array_foreach(find_rule("zeroLimits"), i, name)
		if (!spawn_limit(pid, json_string_value(name), 0))
			return false;
	return spawn_limit(pid, "data", MAX_MEMORY);
}
