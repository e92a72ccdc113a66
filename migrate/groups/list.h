/*
 * list - which groups Event Store or KurrentDB has, and their settings.
 *
 * A server is asked for its list.  If it gives none, or the source is a folder,
 * the newest event of $persistentSubscriptionConfig stands in.  Only that event
 * has the filters.
 */
#ifndef MIGRATE_GROUPS_LIST_H
#define MIGRATE_GROUPS_LIST_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"

struct buf;
struct migrate_context;
struct migrate_group;
struct json_t;

struct listed_groups {
	struct json_t *groups; /* as remote_groups() has them */
	struct json_t *config; /* that event's data; NULL: there is none */
};

/* Failures are reported.  Free the list either way. */
enum err listed_groups_read(
    const struct migrate_context *, struct listed_groups *);
void listed_groups_fini(struct listed_groups *);

/* How many there are, if that can be found out without waiting. */
size_t listed_groups_count(const struct migrate_context *);

/*
 * Add the titles of those that have consumers on the server, separated by
 * commas.  Fails as remote_groups(), and reports that; a server that offers no
 * list has none.
 */
enum err listed_groups_print_consumed(
    const struct migrate_context *, struct buf *);

/*
 * Give a listed group its wanted settings, and its info, which is as that of
 * remote_group() and which the caller drops.  Returns why not, or NULL.
 */
const char *listed_groups_describe(const struct listed_groups *,
    struct json_t *listed, struct migrate_group *);

/* Whether such an event's data has the group, set to start at the end. */
bool listed_groups_starts_at_end(
    const struct json_t *config, const struct migrate_group *);

#endif
