/*
 * release_check - what has to wait until every member of a cluster understands
 * it.
 *
 * An older member serves readers by its own rules, and may become master.  So
 * whatever it would ignore, misread or leave open is refused.  The agent
 * publishes the oldest member in the file `role`: see
 * cluster-agent/membership/member_releases.h.
 */
#ifndef STORE_PROCESS_RELEASE_CHECK_H
#define STORE_PROCESS_RELEASE_CHECK_H

#include <stdbool.h>

#include "store/process/role.h"

struct append;

/* Whether every member runs this release or a later one. */
bool release_is_everywhere(struct role *, enum release);

/*
 * NULL if that is so.  Else sentences that name a member which does not, and
 * say what to do; they are logged, and the caller frees them.  action is a
 * phrase such as "erase events".
 */
char *release_refuse(struct role *, enum release, const char *action);

/* The same for a list of appends, which may change who can read what. */
bool release_allows_appends(struct role *, const struct append *);
char *release_refuse_appends(struct role *, const struct append *);

#endif
