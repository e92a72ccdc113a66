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

struct ctl_context;
struct ctl_group;
struct json_t;

struct ctl_group_list {
	struct json_t *groups; /* as ctl_asking_groups() has them */
	struct json_t *config; /* that event's data; NULL: there is none */
};

/* The user has been told why it failed.  Free the list either way. */
enum err ctl_group_list_read(
    const struct ctl_context *, struct ctl_group_list *);
void ctl_group_list_fini(struct ctl_group_list *);

/* How many there are, if that can be found out without waiting. */
size_t ctl_group_list_count(const struct ctl_context *);

/*
 * Give a listed group its wanted settings, and its info, which is as that of
 * ctl_asking_group() and which the caller drops.  Returns why not, or NULL.
 */
const char *ctl_group_list_describe(
    const struct ctl_group_list *, struct json_t *listed, struct ctl_group *);

/* Whether such an event's data has the group, set to start at the end. */
bool ctl_group_list_starts_at_end(
    const struct json_t *config, const struct ctl_group *);

#endif
