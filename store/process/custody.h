/*
 * custody - who may be inside the environment, and who may recover it.
 *
 * Knows locks and files, nothing of Berkeley DB.
 *
 * Five places are locked in the data folder, all with open file description
 * locks, which the kernel gives back when a process dies, however it dies:
 *
 *   agent.lock, byte 0   an agent lives; held by its parent process
 *   agent.lock, byte 2   held by the agent that is in office, for its life
 *   agent.lock, byte 4   the environment is ready; held by the process that
 *                        recovered it, for as long as it may be used
 *   env.lock             shared by whoever is inside, the agent included,
 *                        exclusive by the agent while it recovers
 *   workers              one slot a process, locked for the process's life
 *                        and marked while it is inside
 *
 * The agent and whoever is inside show that they make progress, by locks as
 * well (see watchdog.h); who stands still is ended, for it may hold what
 * others wait for.
 *
 * A marked slot that nobody locks is a process that died inside.  Since the
 * agent cannot lock "ready" anew before it had env.lock alone, a process that
 * holds env.lock shared and sees "ready" locked is under the very agent it
 * started under.
 */
#ifndef STORE_PROCESS_CUSTODY_H
#define STORE_PROCESS_CUSTODY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

#define CUSTODY_SLOTS 64

struct custody;

struct custody_member {
	pid_t pid;
	uint64_t pid_namespace; /* where that pid is valid; 0: unknown */
	int64_t since;          /* ticks */
	bool alive;
	bool in_trouble; /* reported by the process itself */
	bool is_broken;  /* likewise: the environment, see custody_report() */
	bool rests;      /* likewise: see custody_rest() */
	char program[24];
};

/* Open the lock files in dir, or make them.  ERR_IO: errno says why. */
enum err custody_open(struct custody **, const char *dir);

/* Unlock all that is still locked, and free it.  Accepts NULL inside. */
void custody_close(struct custody **);

/*
 * For the agent's parent: be the only agent, until custody_close().
 * ERR_TAKEN: another agent is alive.  On a file server, this may take seconds:
 * see lib/files/lease.h.
 */
enum err custody_claim(struct custody *);

/*
 * For the agent, first of all: wait until the last one has ended, and show that
 * this one makes progress, until custody_close().  ERR_IO.
 */
enum err custody_take_office(struct custody *);

/*
 * For the agent's parent, and for whoever is inside: whether the agent makes no
 * progress.  To be asked every few milliseconds; see watchdog_stall_ms().
 */
bool custody_agent_stands_still(struct custody *);

/*
 * For the agent: wait until nobody is inside and keep everybody out.
 * Whoever still works inside after grace_ms is killed by its registered pid,
 * who rests after twice that time.  A process in another container cannot be
 * killed, and is waited for.  The time counts as for watchdog_stall_ms().
 * Clears the slots of the dead.  ERR_IO: a lock failed.
 */
enum err custody_seize(struct custody *, int64_t grace_ms);

/*
 * For the agent: the environment is recovered, let the others in.  The agent
 * stays inside with them.  ERR_IO.
 */
enum err custody_admit(struct custody *);

/* For the agent: tell whoever is inside to leave. */
void custody_dismiss(struct custody *);

/*
 * For the agent, to be asked every few milliseconds: how many died inside,
 * reported trouble, or stand still, since custody_seize().
 */
unsigned int custody_casualties(struct custody *);

/*
 * For a worker: register and go inside, without waiting.
 * ERR_UNAVAILABLE: no agent, no recovered environment, or one of those
 * inside has just died.  ERR_BUSY: all slots are taken.  ERR_IO.
 */
enum err custody_enter(struct custody *, const char *program);

/*
 * For a worker inside that is about to leave: none of its threads works on the
 * environment any more.
 */
void custody_rest(struct custody *);

/*
 * Whether to wait for others inside who still work.  A panic now would have
 * them keep their locks, and who waits for one of those never comes back from
 * the library.  Not if somebody has died inside or stands still, or the
 * environment is broken: then locks are kept in any case.
 */
bool custody_others_work(struct custody *);

/*
 * Before the panic, even then: give those that are alive a moment to rest, so
 * that they can interrupt their waits for the locks of the dead.
 */
void custody_await_survivors(struct custody *);

/* For a worker: it is outside again, having closed the environment. */
void custody_leave(struct custody *);

/* For a worker inside: whether its agent still vouches for the environment. */
bool custody_vouched(struct custody *);

/*
 * For a worker inside: the environment needs recovery.  The agent does not
 * ask the library, where it could meet a lock of a process that died.
 * is_broken: nobody can go on with it.
 */
void custody_report(struct custody *, bool is_broken);

/* For a worker inside: sleep until custody_vouched() is false, or a signal. */
void custody_await_dismissal(struct custody *);

/* Whether an agent is alive; needs no registration. */
bool custody_agent_alive(struct custody *);

/* The same for a folder that may not be a store yet: it creates no file. */
bool custody_agent_alive_in(const char *dir);

/* Whether one is in office, too, and not about to be started again. */
bool custody_agent_in_office(struct custody *);

/* The registered processes, at most n of them; returns how many. */
unsigned int custody_members(
    struct custody *, struct custody_member *, unsigned int n);

#endif
