#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "connector/sandbox.h"
#include "lib/array_size.h"
#include "lib/spawn.h"

#define MAX_MEMORY    ((rlim_t)768 << 20)
#define MAX_ARGUMENTS 16

static const char program[] = {
#include "connector/sandbox.inc"
    '\0'};

static const char rules_text[] = {
#include "connector/sandbox_rules.inc"
    '\0'};

/* By the names of prlimit(1). */
static const struct {
	const char *name;
	unsigned int resource;
} limits[] = {{"nofile", RLIMIT_NOFILE}, {"nproc", RLIMIT_NPROC},
    {"fsize", RLIMIT_FSIZE}, {"core", RLIMIT_CORE}};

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

static bool
zero_limit(pid_t pid, const char *name)
{
	size_t i = 0;

	while (i < ARRAY_SIZE(limits) - 1 && strcmp(limits[i].name, name) != 0)
		i++;
	assert(strcmp(limits[i].name, name) == 0);
	return prlimit(pid, limits[i].resource, &(struct rlimit){0, 0}, NULL) ==
	       0;
}

bool
sandbox_confine(pid_t pid)
{
	const json_t *name;
	size_t i;

	json_array_foreach(find_rule("zeroLimits"), i, name)
		if (!zero_limit(pid, json_string_value(name)))
			return false;
	return prlimit(pid, RLIMIT_DATA,
		   &(struct rlimit){MAX_MEMORY, MAX_MEMORY}, NULL) == 0;
}
