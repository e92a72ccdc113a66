/*
 * store - a process's place in the store: in, out, and back in.
 *
 * One a process.  A thread of its own keeps the process inside the environment
 * while the agent vouches for it, leaves when the agent says so or is gone, and
 * comes back when the store is recovered.  Whoever works on the store meanwhile
 * waits, up to the store's patience.
 */
#ifndef STORE_PROCESS_STORE_H
#define STORE_PROCESS_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct agent_link;
struct conf;
struct env;
struct role;
struct store;
struct tally;
struct wakeup;
struct writer;

struct store_options {
	const char *program;     /* for the registration; must stay */
	const struct conf *conf; /* must stay */
	int64_t patience_ms;
	int64_t write_timeout_ms; /* 0: patience_ms */
	/*
	 * Called by each thread that waits for an append when the process must
	 * end, because another of its threads hangs in the library.  It answers
	 * the client that the thread serves, and ends the thread.  SIGTERM
	 * comes first, so that no more requests are accepted.
	 */
	void (*last_word)(void); /* or NULL */
	/* Called once at that time, for appends that no thread waits for. */
	void (*give_up)(void *arg); /* or NULL */
	void *arg;
};

/*
 * Start; returns before the environment is open.  SIGUSR2 is used between
 * the store's threads and must not be blocked for others.
 * ERR_IO: the data folder is not usable, the log says why.
 */
enum err store_open(struct store **, const struct store_options *);

/*
 * For the agent, which is inside by itself: the store is what env has.
 * env stays the caller's.
 */
enum err store_adopt(
    struct store **, const struct store_options *, struct env *);

/*
 * For a store that was adopted: let nobody in any more.  Returns whether those
 * inside came out within ms.
 */
bool store_shut(struct store *, int64_t ms);

/* Finish the appends in hand, leave and free. */
void store_close(struct store **);

/* Whether an operation would run now, without waiting. */
bool store_is_open(struct store *);

/* Whether it is open, or closed only for the moment that a purge needs. */
bool store_is_in_service(struct store *);

/* When an operation that begins now gives up, in clock_mono_ms(). */
int64_t store_deadline(const struct store *);

/* The same for a write that waits for a master, or for a majority. */
int64_t store_write_deadline(const struct store *);

/* Wait until it is open.  ERR_UNAVAILABLE: not by the deadline. */
enum err store_await(struct store *, int64_t deadline);

/* What tells of commits. */
struct wakeup *store_wakeup(struct store *);

/* Where this process counts what it does. */
struct tally *store_tally(struct store *);

/* What the node is in its cluster. */
struct role *store_role(struct store *);

/* Whether the node is a copy: see conf_restrict_copy(). */
bool store_is_copy(const struct store *);

/*
 * Say that this process carries another server's contents into the store, or no
 * longer does.  Meanwhile its writes pass in every phase of a switch (see
 * store/bdb/tables/switchover.h), as long as this node is the master.
 */
void store_set_migrating(struct store *, bool is_migrating);
bool store_is_migrating(struct store *);

/* Its data folder. */
const char *store_dir(const struct store *);

/* Whether it is in a cluster, and "confirm_reads" is set. */
bool store_confirms_reads(const struct store *);

/*
 * For other modules of store/, and for callers that work on an env themselves.
 */

/*
 * Be one of those working inside, until store_exit().
 * ERR_UNAVAILABLE: not open by the deadline.
 */
enum err store_enter(struct store *, int64_t deadline, struct env **);

/* ERR_RECOVERY: the environment is broken; let nobody in until it is mended. */
void store_exit(struct store *, enum err);

/*
 * From inside: keep the environment open beyond store_exit(), until any thread
 * calls store_release().  That takes an error as store_exit() does.
 */
void store_hold(struct store *);
void store_release(struct store *, enum err);

/* Whether the agent that this environment was opened under still lives. */
bool store_vouched(struct store *);

/*
 * Whether no other agent can be recovering the environment.  A lone node's
 * agent knows that before it vouches to others, when its jobs already run.
 */
bool store_is_current(struct store *);

/*
 * Whether this process is about to end, since the library holds one of its
 * threads.
 */
bool store_is_lost(struct store *);

/* For who waits for an append: gives the last word when the process is lost. */
void store_heed_loss(struct store *);

/*
 * For the writer, which must not use an append, or commit one, after that: does
 * not return when the process is lost.
 */
void store_stop_if_lost(struct store *);

struct writer *store_writer(struct store *);

/* This process's connections to its agent, in a cluster. */
struct agent_link *store_agent_link(struct store *);

/*
 * Leave the environment, and join it again.  In between, the process may be
 * suspended or killed, and other threads' operations wait.  False: logged.
 */
void store_detach(struct store *);
bool store_attach(struct store *);

#endif
