#include "config.h"

#include <assert.h>
#include <string.h>

#include "cluster-agent/membership/member_releases.h"
#include "lib/logging/log.h"
#include "store/bdb/tables/releases.h"
#include "store/bdb/txn.h"
#include "store/process/transaction.h"

static_assert(RELEASES_MAX >= CLUSTER_MAX_MEMBERS, "the row has all members");

static enum release
find_heard(const struct cluster_view *s, uint64_t id)
{
	size_t i;

	for (i = 0; i < s->n; i++)
		if (s->nodes[i].status->id == id)
			return cluster_view_release(s->nodes[i].status);
	return RELEASE_UNKNOWN;
}

static enum release
find_recorded(const struct releases *row, uint64_t id)
{
	size_t i;

	for (i = 0; i < row->n; i++)
		if (row->members[i] == id)
			return row->releases[i] < RELEASE_CURRENT
				   ? (enum release)row->releases[i]
				   : RELEASE_CURRENT;
	return RELEASE_UNKNOWN;
}

/* In the order of the members.  Returns whether all of them are known. */
static bool
list_releases(struct releases *out, const struct cluster_view *s,
    const struct releases *row)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	bool knows_all = true;
	enum release release;

	for (out->n = 0; out->n < c->n_members; out->n++) {
		out->members[out->n] = c->members[out->n]->id;
		release = find_heard(s, out->members[out->n]);
		if (release == RELEASE_UNKNOWN)
			release = find_recorded(row, out->members[out->n]);
		out->releases[out->n] = (uint8_t)release;
		knows_all = knows_all && release != RELEASE_UNKNOWN;
	}
	return knows_all;
}

void
member_releases_publish(
    struct role *role, struct env *env, const struct cluster_view *s)
{
	const Pb__Cluster *c = cluster_view_self(s)->cluster;
	struct releases row = {0}, now = {0};
	struct oldest_member before;
	size_t i, oldest = 0;

	if (c == NULL || c->n_members == 0)
		return;
	if (!list_releases(&now, s, &row) &&
	    txn_run_once(env, TXN_READ, tbl_releases_get, &row) == ERR_OK)
		list_releases(&now, s, &row);
	for (i = 1; i < now.n; i++)
		if (now.releases[i] < now.releases[oldest])
			oldest = i;
	role_oldest_member(role, &before);
	if (before.release != now.releases[oldest] ||
	    strcmp(before.listen, c->members[oldest]->listen) != 0)
		role_set_oldest_member(role, (enum release)now.releases[oldest],
		    c->members[oldest]->listen);
}

static enum err
write_row(struct store *st, struct releases *now)
{
	const enum err e = transaction_write(st, tbl_releases_put, now);
	struct buf list = {0};
	size_t i;

	if (e != ERR_OK)
		return e;
	for (i = 0; i < now->n; i++) {
		buf_add_str(&list, i == 0 ? "" : ", ");
		if (now->releases[i] == RELEASE_UNKNOWN)
			buf_add_str(&list, "unknown");
		else
			buf_printf(&list, "0.%d", now->releases[i]);
	}
	if (!buf_failed(&list))
		log_info("cluster", "recorded the members' releases: %.*s",
		    (int)list.n, list.p);
	buf_fini(&list);
	return ERR_OK;
}

enum err
member_releases_record(struct store *st, const struct cluster_view *s)
{
	struct releases row, now;
	enum err e;
	size_t i;

	if (cluster_view_self(s)->cluster == NULL)
		return ERR_NOT_MASTER;
	if ((e = transaction_read(st, tbl_releases_get, &row)) != ERR_OK)
		return e;
	list_releases(&now, s, &row);
	for (i = 0; i < now.n; i++)
		if (now.releases[i] != find_recorded(&row, now.members[i]))
			return write_row(st, &now);
	return ERR_OK;
}
