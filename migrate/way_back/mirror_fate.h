/*
 * mirror_fate - what becomes of one of Rill's events on the way back.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_FATE_H
#define MIGRATE_WAY_BACK_MIRROR_FATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct entry;
struct event;
struct txn;

enum mirror_fate {
	FATE_SENT,
	FATE_SKIPPED, /* the peer makes its own, or needs none */
	FATE_LOST,    /* it cannot go back, or not with its meaning */
	FATE_BLOCKED  /* the mirror stops before it until a person decides */
};

enum mirror_cause {
	CAUSE_NONE,

	/* Of FATE_SKIPPED. */
	CAUSE_INTERNAL,
	CAUSE_OUTPUT,

	/* Of FATE_LOST. */
	CAUSE_TOO_LARGE,
	CAUSE_NO_HASH,
	CAUSE_OWN_LOGIN,
	CAUSE_ERASURE,
	CAUSE_RETENTION,
	CAUSE_GAP,
	CAUSE_BINARY,

	/* Of FATE_BLOCKED, and of FATE_LOST once a person has decided. */
	CAUSE_CATEGORY_ACL,
	CAUSE_SYSTEM_ACL,
	CAUSE_INVALID_SETTINGS,
	CAUSE_UNKNOWN_ROLE,
	CAUSE_POLICY,
	CAUSE_LINK,
	CAUSE_OPEN_PEER,
	CAUSE_INDEX_ACL,

	/* Likewise, but only the peer can show these. */
	CAUSE_RENUMBERED,
	CAUSE_REFUSED,
	CAUSE_FOREIGN,
	CAUSE_ROLLBACK,
	CAUSES
};

/* A word that is stored; and a phrase that can follow a stream's name. */
const char *mirror_cause_name(enum mirror_cause);
const char *mirror_cause_text(enum mirror_cause);

struct mirror_rules {
	/* Events below it were written before the way back was opened. */
	uint64_t backlog_end;
	bool is_filling; /* the peer had none of those */
	bool is_decided[CAUSES];
	bool is_peer_closed;   /* there, $all means what $accounts does here */
	bool is_peer_open;     /* it has no access control, and this node has */
	bool requires_sign_in; /* this node does */
	bool is_atom;          /* it has no gRPC */
	size_t max_event_bytes;       /* as peer_event_size() counts */
	bool is_peer_rill;            /* it enforces all that this store does */
	const char *login, *password; /* the mirror's; NULL: it has none */
};

struct mirror_verdict {
	enum mirror_fate fate;
	enum mirror_cause cause;
	bool is_sent; /* it, or a placeholder with its number */
};

/*
 * Whether a metadata event is needed, such as a second deletion, depends on the
 * peer, so all count as sent.  Errors are those of any call on a table.
 */
enum err mirror_classify(struct txn *, const struct mirror_rules *,
    const struct entry *, struct mirror_verdict *);

/*
 * Whether the event is a link that would show an event on KurrentDB to someone
 * who may not read that here.  *target then gets the name of its stream.
 */
enum err mirror_check_link(struct txn *, struct slice stream,
    const struct event *, struct slice *target, bool *opens);

/*
 * Whether events of this stream go back at all; and whether this one is sure
 * to.  Of one with a projection's stamp, only mirror_classify() can tell.
 */
bool mirror_copies_stream(struct slice stream);
bool mirror_copies(struct slice stream, const struct event *);

/*
 * Whether both servers write to the stream by themselves, so that its numbers
 * differ: accounts, $settings and the like.
 */
bool mirror_is_shared(struct slice stream);

/* Whether the stream has rules for all others. */
bool mirror_is_rule(struct slice stream);

/* Whether it is the metadata that Rill writes when it revives a stream. */
bool mirror_is_revival(const struct event *);

/* Whether it is the account by which the mirror signs in. */
bool mirror_is_own_account(const struct mirror_rules *, struct slice stream);

#define MIRROR_LOGINS        "$users"
#define MIRROR_NOTIFICATIONS "$users-password-notifications"

#endif
