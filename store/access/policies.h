/*
 * policies - what KurrentDB's stream policies leave open: see docs/policies.md.
 *
 * A policy gives rights by the prefix of a stream's name.  Rill does not match
 * its roles: a right that it does not give to "$all" is for $admins alone.  The
 * ACLs apply as well, so a policy never opens anything.
 *
 * The newest valid event of POLICIES_MODE_STREAM turns policies on or off.
 * While that stream is empty, a setting of KurrentDB decided, which its log
 * does not record.  They then count as on if POLICIES_STREAM has a policy,
 * since KurrentDB writes one whenever it turns them on.
 */
#ifndef STORE_ACCESS_POLICIES_H
#define STORE_ACCESS_POLICIES_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct event;
struct identity;
struct policies;
struct txn;

#define POLICIES_STREAM      "$policies"
#define POLICIES_TYPE        "$policy-updated"
#define POLICIES_MODE_STREAM "$authorization-policy-settings"
#define POLICIES_MODE_TYPE   "$authorization-policy-changed"

/* For logs and reports. */
#define POLICIES_NOTICE                                                       \
	"Rill does not enforce stream policies, so the streams that they "    \
	"restrict are closed to all but $admins. To open them, set ACLs in "  \
	"their place, then append {\"streamAccessPolicyType\":\"acl\"} with " \
	"the type " POLICIES_MODE_TYPE " to " POLICIES_MODE_STREAM

enum policies_mode {
	POLICIES_UNSET,
	POLICIES_OFF,
	POLICIES_ON,
	POLICIES_ADMINS_ONLY
};

/* What an event of POLICIES_MODE_STREAM sets; POLICIES_UNSET if invalid. */
enum policies_mode policies_mode_of(const struct event *);

/* Whether a write to this stream may change the policies. */
bool policies_are_in(struct slice stream);

/*
 * Read the policies, which the caller frees; NULL if they are off.  If they are
 * on but none is usable, they leave nothing open.  Returns the errors of txn.h.
 */
enum err policies_read(struct txn *, struct policies **);
void policies_free(struct policies **);

/* Whether "$all" has a right, such as "$r", to a stream (no metastream). */
bool policies_leave_open(
    const struct policies *, struct slice stream, const char *right);

/* Whether "$all" may read every ordinary stream that has this prefix. */
bool policies_leave_readable(const struct policies *, struct slice prefix);

/* Whether "$all" includes a caller: not if anonymous, or only in $ops. */
bool policies_include(const struct identity *);

#endif
