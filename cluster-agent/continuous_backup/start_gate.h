/*
 * start_gate - the one decision whether a store may serve beside its backup.
 *
 * A lone node asks before it lets its workers in.  In a cluster the founder
 * asks, the node that rebuilds it, and each member that hears no master.
 *
 *   the store is                               then
 *   current, or restored to an earlier moment  it serves
 *   empty                                      it restores the main line
 *   behind its own last run, or its cluster    it catches up, by a restore
 *   behind anybody else                        a person chooses
 *
 * If the bucket does not answer, an empty store waits, and any other serves;
 * the lookout finds out later.  Without "backup_restore" an empty store serves,
 * and one that is behind waits for a person.
 *
 * No call waits for the bucket.  Without "backup_url" the handle is NULL, which
 * every function accepts.  One thread calls all but the last two.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_START_GATE_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_START_GATE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct conf;
struct control_client;
struct env;
struct founding;
struct json_t; /* jansson's */
struct problems;
struct start_gate;

/*
 * What outlives a custodian, but not its supervisor.  So a worker's death costs
 * no look at the bucket, and no disk can bring an old decision back.
 */
struct start_memory {
	atomic_bool is_open;
	atomic_bool is_kept; /* by a person, until the lookout has forked */
};

/* It is never freed, and borrows both. */
struct start_gate *start_gate_new(const struct conf *, struct start_memory *);

/* What the caller knows of its store, and of the other nodes. */
struct start_scene {
	struct env *env;   /* NULL: the folder has no store yet */
	uint64_t occasion; /* what was found counts until this changes */
	bool follows;      /* another node decides, so it restores nothing */
	bool is_forced;    /* a person has preferred it to the others' stores */

	/* The rest is zero for a lone node. */
	bool is_rebuilding; /* its cluster has lost its majority for good */
	bool misses_nodes;  /* one that is not heard may have a newer store */
	int64_t age_ms;     /* how old this knowledge may be */
	const char *rival;  /* the address of the node with the most events */
	uint64_t rival_position;
	/* Whether a hold with this URL is one of its cluster's. */
	bool (*is_member)(const void *arg, const char *url);
	const void *arg;
};

enum start_step {
	START_WAIT,
	START_SERVE,
	START_KEEP, /* as well, by command: its lost positions must be skipped
		     */
	START_INSTALL, /* a restored store is ready */
	START_REFUSED  /* restoring has failed for good; the log says why */
};

/* Call it again and again until it is no longer START_WAIT. */
enum start_step start_gate_poll(
    struct start_gate *, const struct start_scene *);

/*
 * After START_INSTALL: hand that store to store_copy_install().  founding is
 * NULL for a lone node.  ERR_IO: logged.
 */
enum err start_gate_install(struct start_gate *, const struct founding *);

/* Another node decides now: end a restore, and remove what it has staged. */
void start_gate_pause(struct start_gate *);

/* The same, and the store may serve: it follows a master. */
void start_gate_open(struct start_gate *);

/*
 * The store is no longer the one that has served, or not for the same nodes.
 * A person's choice to keep it stands.
 */
void start_gate_close(struct start_gate *);

bool start_gate_is_open(const struct start_gate *);

/* Add the problem of a node that waits, with the commands that end that. */
void start_gate_report(struct start_gate *, struct problems *);

/* Answer the command "catch_up" or "keep_store". */
void start_gate_obey(
    struct start_gate *, struct control_client *, const struct json_t *request);

#endif
