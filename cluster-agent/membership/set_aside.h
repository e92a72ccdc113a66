/*
 * set_aside - keeps a store that must give way to the cluster's.
 *
 * Its files are renamed into DATA/set-aside/NAME, where NAME is the time in
 * UTC.  Until all of them are there, that folder has a fixed name, by which the
 * next start finds and finishes the work.  raft/state stays where it is.
 *
 * A reason is a phrase for the operator.  All functions return when their
 * effect is on the disk, or fail with ERR_IO, which is logged.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_SET_ASIDE_H
#define CLUSTER_AGENT_MEMBERSHIP_SET_ASIDE_H

#include <stdbool.h>

#include "lib/err.h"

/* A files_filter_f: the files of a store, and those that describe it. */
bool set_aside_is_of_store(const char *name);

/*
 * Have the next set_aside_finish() move the store and the Raft log, and discard
 * a staged copy.  The caller then restarts the agent.
 */
enum err set_aside_request(const char *dir, const char *reason);

/*
 * Move only the Raft log, which is closed, at once.  Does nothing if there is
 * none.  After an error, no new log may be created before set_aside_finish().
 */
enum err set_aside_log(const char *dir, const char *reason);

/*
 * Move only the store that a copy has replaced, at once: see store_copy.h. Does
 * nothing if there is none.
 */
enum err set_aside_previous(const char *dir, const char *reason);

/* Likewise the file SET_ASIDE_EVENTS in Raft's folder: see in_doubt.h. */
enum err set_aside_events(const char *dir, const char *reason);

/*
 * Do what was requested or interrupted, if anything.  Call it at each start,
 * before store_copy_install(), while nobody has the environment open.
 */
enum err set_aside_finish(const char *dir);

#endif
