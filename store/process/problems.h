/*
 * problems - conditions of a node that need a person.
 *
 * They are known without the store, so a node that does not serve reports them
 * too.  monitoring/alerts.yml and www/web/js/node/warnings.js use the names.
 */
#ifndef STORE_PROCESS_PROBLEMS_H
#define STORE_PROCESS_PROBLEMS_H

#include <stdbool.h>

struct role;

enum problem {
	PROBLEM_CONFLICT,
	PROBLEM_STALLED,
	PROBLEM_MEMBER_STALLED,
	PROBLEM_SET_ASIDE,
	PROBLEM_DAMAGED,
	PROBLEM_COUNT
};

struct problems {
	bool has[PROBLEM_COUNT];
};

/* Those of the node with this data folder, as its agent last saw them. */
struct problems problems_find(struct role *, const char *dir);

/* The label in /metrics, such as "member_stalled". */
const char *problem_name(enum problem);

/* What is wrong and what to do, for a terminal. */
const char *problem_advice(enum problem);

#endif
