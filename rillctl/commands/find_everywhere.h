/*
 * find_everywhere - rillctl find --everywhere: where a store still holds a
 * text.
 *
 * It searches the node's export, so it sees what no feed shows: hidden events,
 * system streams, the names of empty streams, and consumer groups.
 */
#ifndef RILLCTL_COMMANDS_FIND_EVERYWHERE_H
#define RILLCTL_COMMANDS_FIND_EVERYWHERE_H

struct ctl_args;

/* Print each location.  Returns an exit status; EX_NOINPUT: there is none. */
int ctl_find_everywhere(const struct ctl_args *);

#endif
