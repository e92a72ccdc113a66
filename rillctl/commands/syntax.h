/*
 * syntax - rillctl's commands, and the arguments and options each takes.
 *
 * Dispatch, help and completion all read this one table.
 */
#ifndef RILLCTL_COMMANDS_SYNTAX_H
#define RILLCTL_COMMANDS_SYNTAX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "lib/slice.h"

struct ctl_args;
struct ctl_remote;

struct ctl_command {
	const char *name;   /* NULL: the end of the table */
	const char *action; /* its second word; NULL: it has none */
	const char *words;  /* such as "STREAM [FILE]..." */
	const char *about;  /* NULL: help and completion leave it out */
	uint64_t takes;     /* TAKES_* */
	/* With both, it works on the local store or over HTTP. */
	int (*run)(const struct ctl_args *);
	int (*run_remote)(struct ctl_remote *);
};

/* In the order of the help.  The actions of one command are neighbours. */
extern const struct ctl_command ctl_syntax_commands[];

/*
 * action NULL: the first of this name.  NULL: there is none, which has been
 * reported, with the one that was meant.
 */
const struct ctl_command *ctl_syntax_find(const char *name, const char *action);

/* What its argument i is, such as "FILE"; empty: it takes no such argument. */
struct slice ctl_syntax_word(const struct ctl_command *, size_t i);

/* Whether these are the arguments it takes; if not, that has been reported. */
bool ctl_syntax_fits(const struct ctl_command *, const struct ctl_args *);

/*
 * What the arguments name, for messages: `group "a" of stream "b"`; the caller
 * frees it.  NULL: nothing in particular.
 */
char *ctl_syntax_subject(const struct ctl_command *, const struct ctl_args *);

/* has_action false: for all of its actions. */
void ctl_syntax_print_usage(
    FILE *, const struct ctl_command *, bool has_action);

#endif
