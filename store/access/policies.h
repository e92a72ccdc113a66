/*
 * policies - which stream policies are in force: see docs/policies.md.
 *
 * The newest valid event of POLICIES_MODE_STREAM turns them on or off.  While
 * that stream is empty, a setting decides, which KurrentDB's log does not
 * record.  If Rill was not given it, but POLICIES_STREAM has a policy, either
 * that or the ACLs may have protected the store, so both apply.
 */
#ifndef STORE_ACCESS_POLICIES_H
#define STORE_ACCESS_POLICIES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/config/choices.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/access/policy_rules.h"
#include "store/events/name.h"

struct event;
struct txn;

#define POLICIES_STREAM      "$policies"
#define POLICIES_TYPE        "$policy-updated"
#define POLICIES_MODE_STREAM "$authorization-policy-settings"
#define POLICIES_MODE_TYPE   "$authorization-policy-changed"

/* For logs and reports. */
#define POLICIES_NOTICE                                                        \
	"the store has a stream policy that is turned neither on nor off, so " \
	"callers need the permission of both the policy and the ACLs. To "     \
	"choose one, set default_policy_type to \"streampolicy\" or \"acl\""

enum policies_mode {
	POLICIES_UNSET,
	POLICIES_OFF,
	POLICIES_ON,
	POLICIES_ADMINS_ONLY
};

struct policies {
	struct policy_rules *rules; /* NULL: only $admins have rights */
	bool keeps_acls;            /* they must admit a caller too */
};

/* The setting "default_policy_type" of this process. */
void policies_set_default(enum conf_policy_type);
enum conf_policy_type policies_get_default(void);

/* What an event of POLICIES_MODE_STREAM sets; POLICIES_UNSET if invalid. */
enum policies_mode policies_mode_of(const struct event *);

/*
 * Whether a write to this stream may change the policies.  It is inline for
 * rill-connector, which uses wakeup.h without linking the tables.
 */
static inline bool
policies_are_in(struct slice stream)
{
	const struct slice base =
	    name_is_meta(stream) ? name_base(stream) : stream;

	return slice_is(base, POLICIES_STREAM) ||
	       slice_is(base, POLICIES_MODE_STREAM);
}

/*
 * Why an event that is meant to change them would not, as a static phrase: any
 * in their two streams, and one of their types in any other.  NULL for a valid
 * one, and for all other events.
 */
const char *policies_find_fault(struct slice stream, const struct event *);

/*
 * Those that the events below a position set.  The caller frees them; NULL if
 * they are off.  Returns the errors of txn.h.
 */
#define POLICIES_NOW UINT64_MAX
enum err policies_read(struct txn *, uint64_t end, struct policies **);
void policies_free(struct policies **);

/*
 * The default policy, to be appended if an event has turned policies on and
 * there has never been one.  ERR_NO_EVENT: that is not so.
 */
enum err policies_find_missing(struct txn *, struct event *);

#endif
