/*
 * command_line - rill's own options.  All others are KurrentDB's flags.
 */
#ifndef LAUNCHER_COMMAND_LINE_H
#define LAUNCHER_COMMAND_LINE_H

struct plan;
struct overrides;

/*
 * Begin a plan, and add KurrentDB's flags to the overrides.  Dies on an invalid
 * option, and exits after --help, --version or --health-check.
 */
void command_line_read(struct plan *, struct overrides *, char **arguments);

/* Once all settings are known: dies if they contradict an option. */
void command_line_check(const struct plan *);

#endif
