/*
 * role - what this node is in its cluster, for all of its processes.
 *
 * A small mapped file in the data folder, `role`, which only the agent writes
 * (but see role_raise_acked()), so that whoever asks needs no system call.
 * What it says holds while the agent vouches for the environment: see
 * custody.h.  All that Rill decides it decides by this file; others are told by
 * the file `master`, see cluster-agent/master_file.h.
 *
 * A master is one until its lease ends, which the agent extends again and again
 * (see cluster-agent/raft/lease.h).  When the agent hangs or cannot reach the
 * other nodes, or the machine sleeps, the lease ends, and every process notices
 * that by itself.
 */
#ifndef STORE_PROCESS_ROLE_H
#define STORE_PROCESS_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/config/text.h"
#include "lib/err.h"

enum role_kind { ROLE_NONE, ROLE_REPLICA, ROLE_MASTER };

/*
 * The releases whose members can be in one cluster.  Each understands all that
 * the earlier ones do.  The numbers are sent and stored.
 */
enum release {
	RELEASE_UNKNOWN = 0,
	RELEASE_0_4 = 4,
	RELEASE_0_5 = 5,
	RELEASE_0_6 = 6,
	RELEASE_CURRENT = RELEASE_0_6
};

/* The lease of a node that is alone. */
#define ROLE_FOR_EVER INT64_MAX

struct role_view {
	enum role_kind kind;
	uint64_t tenure; /* grows with every change of role or master */
	char url[CONF_TEXT_MAX + 1]; /* the master's, "" when nobody is */
	uint64_t position;           /* the next event's here */
	uint64_t master_position;    /* likewise at the master, a moment ago */
	uint64_t lag;                /* the events between the two */
};

struct role;

/* ERR_IO: errno says why. */
enum err role_open(struct role **, const char *dir);
void role_close(struct role **);

/* What the node is now; a master whose lease has ended is none. */
void role_look(struct role *, struct role_view *);

/*
 * Whether the node is master at this moment, in *tenure unless NULL.
 * Whoever answers in the master's name asks when the answer is complete.
 */
bool role_is_master(struct role *, uint64_t *tenure);

/* Whether it has been master or replica since its agent started. */
bool role_has_served(struct role *);

/* Whether the node is in a cluster. */
bool role_has_peers(struct role *);

/* All events below this position are committed on this node, and durable. */
uint64_t role_acked(struct role *);

/* For whoever has committed events: all below end are. */
void role_raise_acked(struct role *, uint64_t end);

/* The id that the node last had in a cluster. */
uint64_t role_node(struct role *);

/* What else the agent knows about its cluster. */
enum role_flag {
	/* If the node has no role, that is only for lack of other nodes. */
	ROLE_AWAITS_OTHERS = 1,
	ROLE_STALLED = 2,        /* it lags, and makes no progress */
	ROLE_MEMBER_STALLED = 4, /* so does another member that is heard */
	/* Nodes hold different histories, and a person has to choose. */
	ROLE_CONFLICT = 8,
	/* It hears a master, but cannot pass writes on to it. */
	ROLE_CANNOT_FORWARD = 16
};
unsigned int role_flags(struct role *);

/* The member with the oldest release: see release_check.h. */
struct oldest_member {
	enum release release;
	char listen[CONF_TEXT_MAX + 1]; /* "": the members are not known yet */
};

/* A node that is alone has RELEASE_CURRENT. */
void role_oldest_member(struct role *, struct oldest_member *);

/* For the agent. */

void role_set_flags(struct role *, unsigned int flags);

/* At its start, before anybody else is let in. */
void role_reset(struct role *, bool has_peers);

/* A new tenure, without a lease yet.  url as in struct role_view. */
void role_assume(struct role *, enum role_kind, const char *url);

/* Set the end of the master's lease, in clock_boot_ms(). */
void role_set_lease(struct role *, int64_t until_ms);

/*
 * Until when the node has promised not to vote, in clock_boot_ms().  It
 * outlives the agent.
 */
int64_t role_promise(struct role *);
void role_set_promise(struct role *, int64_t until_ms);

/*
 * The agent ends in good order: who is inside closes the environment, and does
 * not leave it to be recovered.  Holds until role_reset().
 */
void role_note_closing(struct role *);
bool role_is_closing(struct role *);

/*
 * The agent reopens the environment, and goes on: who is inside closes it too,
 * and requests wait.  Holds until it is taken back.
 */
void role_note_reopening(struct role *, bool is_reopening);
bool role_is_reopening(struct role *);

/* One thread at a time. */
void role_set_oldest_member(struct role *, enum release, const char *listen);

void role_set_node(struct role *, uint64_t id);
void role_set_master_position(struct role *, uint64_t position, uint64_t lag);

/* "master", "replica", "none". */
const char *role_text(enum role_kind);

#endif
