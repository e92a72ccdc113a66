/*
 * commands - what rillctl does.
 *
 * Each returns an exit status, and has reported any failure except EX_USAGE
 * (invalid arguments), which the caller reports.  There are as many arguments
 * as the table in syntax.c allows.
 */
#ifndef RILLCTL_COMMANDS_COMMANDS_H
#define RILLCTL_COMMANDS_COMMANDS_H

#include <stdbool.h>

struct conf;
struct ctl_args;
struct ctl_http;
struct ctl_remote;

int ctl_help(const struct ctl_args *);

/* For rillctl.bash, which describes the arguments and the output. */
int ctl_complete(const struct ctl_args *);

/* Clients, which need no data folder. */
int ctl_append(const struct ctl_args *); /* prints which event each became */
int ctl_append_lines(const struct ctl_args *); /* for ctl_append() */

/* For both: whether the node says that it knew the last append's ids. */
bool ctl_append_was_retry(struct ctl_http *);

int ctl_read(const struct ctl_args *);
int ctl_tail(const struct ctl_args *);
int ctl_find(const struct ctl_args *); /* EX_NOINPUT: nothing was found */
int ctl_streams(struct ctl_remote *);
int ctl_streams_show(struct ctl_remote *);
int ctl_delete(struct ctl_remote *);
int ctl_erase(struct ctl_remote *);

int ctl_metadata_show(struct ctl_remote *);
int ctl_metadata_set(struct ctl_remote *);
int ctl_metadata_replace(struct ctl_remote *);

int ctl_groups_list(struct ctl_remote *);
int ctl_groups_show(struct ctl_remote *);
int ctl_groups_create(struct ctl_remote *);
int ctl_groups_change(struct ctl_remote *);
int ctl_groups_delete(struct ctl_remote *);
int ctl_groups_replay(struct ctl_remote *);
int ctl_groups_pause(struct ctl_remote *);
int ctl_groups_resume(struct ctl_remote *);
int ctl_groups_seek(struct ctl_remote *);
int ctl_groups_in_flight(struct ctl_remote *);
int ctl_groups_release(struct ctl_remote *);
int ctl_groups_park(struct ctl_remote *);

/*
 * Until --count or a signal.  What it could not print goes back to the group.
 */
int ctl_groups_consume(struct ctl_remote *);

int ctl_parked_list(struct ctl_remote *);
int ctl_parked_replay(struct ctl_remote *);
int ctl_parked_discard(struct ctl_remote *);

int ctl_projections_list(struct ctl_remote *);
int ctl_projections_show(struct ctl_remote *);
int ctl_projections_source(struct ctl_remote *);
int ctl_projections_state(struct ctl_remote *); /* and result */
int ctl_projections_create(struct ctl_remote *);
int ctl_projections_change(struct ctl_remote *);
int ctl_projections_set(struct ctl_remote *);
int ctl_projections_control(struct ctl_remote *); /* start, stop, reset */
int ctl_projections_delete(struct ctl_remote *);

int ctl_indexes_list(struct ctl_remote *);
int ctl_indexes_show(struct ctl_remote *);
int ctl_indexes_create(struct ctl_remote *);
int ctl_indexes_change(struct ctl_remote *); /* start, stop, delete */

int ctl_connectors_list(struct ctl_remote *);
int ctl_connectors_show(struct ctl_remote *);
int ctl_connectors_create(struct ctl_remote *);
int ctl_connectors_set(struct ctl_remote *);
int ctl_connectors_start(struct ctl_remote *);
int ctl_connectors_stop(struct ctl_remote *); /* and restart, reset */
int ctl_connectors_rebuild(struct ctl_remote *);
int ctl_connectors_skip(struct ctl_remote *);
int ctl_connectors_unskip(struct ctl_remote *);
int ctl_connectors_wait(struct ctl_remote *);
int ctl_connectors_test(struct ctl_remote *);
int ctl_connectors_delete(struct ctl_remote *);

/* EX_OK: the store can be used, and with --check, the node has no problem. */
int ctl_status(const struct ctl_args *);
int ctl_status_remote(struct ctl_remote *);

/* Who calls the node by gRPC; see store/process/stats/clients.h. */
int ctl_clients(const struct ctl_args *);
int ctl_clients_remote(struct ctl_remote *);

/* These ask the agent; see cluster-agent/commands.h. */
int ctl_cluster(const struct ctl_args *);
int ctl_cluster_remote(struct ctl_remote *);
int ctl_step_down(const struct ctl_args *);
int ctl_forget(const struct ctl_args *);

/* So do these.  EX_DATAERR: it refuses, and asking again will not help. */
int ctl_add_node(const struct ctl_args *);
int ctl_remove_node(const struct ctl_args *);
int ctl_replace_node(const struct ctl_args *);
int ctl_rebuild_cluster(const struct ctl_args *);
int ctl_rejoin(const struct ctl_args *);

int ctl_set_aside(const struct ctl_args *);

/*
 * The names of what a node has set aside, oldest first, in an array that the
 * caller releases.  NULL: an error was reported.
 */
struct json_t *ctl_set_aside_names(const struct conf *);

/*
 * Waits until the pass is over, and on a terminal shows how it gets on.
 * EX_TEMPFAIL: there was one already.
 */
int ctl_scavenge(const struct ctl_args *);
int ctl_scavenge_remote(struct ctl_remote *);
int ctl_reset(struct ctl_remote *);

/* Waits for all nodes that are heard.  EX_TEMPFAIL: one is away. */
int ctl_purge(const struct ctl_args *);
int ctl_purge_remote(struct ctl_remote *);

int ctl_purge_status(const struct ctl_args *);
int ctl_purge_status_remote(struct ctl_remote *);

/* The store may be in use or not.  EX_DATAERR: it is not whole. */
int ctl_verify(const struct ctl_args *);

/* EX_CANTCREAT: there is the backup of another store. */
int ctl_backup(const struct ctl_args *);

/* Waits for its end.  EX_TEMPFAIL: one is running already. */
int ctl_backup_remote(struct ctl_remote *);

/* EX_DATAERR: it would give something up, and lacks --force. */
int ctl_repair(const struct ctl_args *);

/* EX_DATAERR: the backup is damaged. */
int ctl_restore(const struct ctl_args *);

/*
 * For ctl_restore().  The folder is that of `rillctl backup`, or NULL for a
 * continuous backup.  EX_DATAERR: it refuses, and says what to do instead.
 */
int ctl_restore_stream(const struct ctl_args *, const char *folder);

/* For a continuous backup.  EX_NOPERM: wrong credentials, or a wrong key. */
int ctl_restore_moment(const struct ctl_args *, const char *data);
int ctl_backup_list(const struct ctl_args *);
int ctl_backup_drill(const struct ctl_args *);
int ctl_backup_forget(const struct ctl_args *);
int ctl_backup_choose(const struct ctl_args *);
int ctl_backup_release(const struct ctl_args *);
int ctl_backup_detach(const struct ctl_args *);
int ctl_backup_catch_up(const struct ctl_args *);
int ctl_backup_keep_store(const struct ctl_args *);

/* A file is there when it is whole. */
int ctl_export(const struct ctl_args *);
int ctl_import(const struct ctl_args *);

/* Copy what another server has and this store has not. */
int ctl_migrate(const struct ctl_args *);

/* All actions of "switch" that work on a node; see migrate/switch. */
int ctl_switch(const struct ctl_args *);

/* All actions of "user". */
int ctl_user(const struct ctl_args *);
int ctl_user_remote(struct ctl_remote *);

/* EX_NOPERM: the action that was named is refused. */
int ctl_access(struct ctl_remote *);

#endif
