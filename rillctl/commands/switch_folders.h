/*
 * switch_folders - the actions of `rillctl switch` that prepare a move from
 * KurrentDB's data folders.  They need no node, and return an exit status.
 */
#ifndef RILLCTL_COMMANDS_SWITCH_FOLDERS_H
#define RILLCTL_COMMANDS_SWITCH_FOLDERS_H

struct ctl_args;

/*
 * Say which member's folder has every acknowledged event.  Each word is a
 * folder, or the summary of one that this command printed on another machine.
 */
int ctl_switch_choose(const struct ctl_args *);

/* Become `rill --write-config`.  It returns only if that cannot be run. */
int ctl_switch_settings(const struct ctl_args *);

#endif
