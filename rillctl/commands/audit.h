/*
 * audit - the audit records of commands that run on the node, without sign-in.
 */
#ifndef RILLCTL_COMMANDS_AUDIT_H
#define RILLCTL_COMMANDS_AUDIT_H

#include <stdbool.h>

#include "lib/slice.h"

struct ctl_args;
struct ctl_command;

/* "$local:" and the system's user; under sudo, the one who ran it.  Static. */
struct slice ctl_audit_user(void);

/* Whether the log is on, by the settings or by the data folder. */
bool ctl_audit_is_wanted(const struct ctl_args *);

/* Run a local command, and record it if it is one that changes something. */
int ctl_audit_run(const struct ctl_command *, const struct ctl_args *);

#endif
