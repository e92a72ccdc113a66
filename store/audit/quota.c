#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/guid.h"
#include "lib/rate.h"
#include "store/audit/quota.h"

struct audit_kind {
	json_t *members;
	struct guid client; /* a digest */
	bool is_broad;
	struct rate_limit limit;
	int64_t admitted; /* since the last collection */
	int64_t omitted, omitted_since_ms;
	struct audit_kind *next;
};

/* The link that leads to it, or else the one at the end of the list. */
static struct audit_kind **
find_kind(struct audit_quota *q, const json_t *members)
{
	struct audit_kind **link = &q->kinds;

	while (*link != NULL && !json_equal((*link)->members, members))
		link = &(*link)->next;
	return link;
}

static bool
has_room(const struct audit_quota *q, const struct guid *client)
{
	const struct audit_kind *k;
	size_t all = 0, own = 0;

	for (k = q->kinds; k != NULL; k = k->next) {
		all += !k->is_broad;
		own += !k->is_broad && guid_cmp(&k->client, client) == 0;
	}
	return all < q->max_kinds && own < q->max_kinds_per_client;
}

static struct audit_kind *
find_or_add_kind(struct audit_quota *q, const struct audit_claim *c)
{
	struct audit_kind made = {.limit = {.burst = q->burst,
				      .interval_ms = AUDIT_QUOTA_INTERVAL_MS}};
	struct audit_kind **link = find_kind(q, c->kind);

	assert(mutex_is_held(&q->mutex));
	if (*link != NULL)
		return *link;
	guid_from_name(&made.client, c->client);
	if ((made.is_broad = !has_room(q, &made.client))) {
		made.limit.burst = 1;
		link = find_kind(q, c->broader);
	}
	if (*link == NULL) {
		made.members =
		    json_deep_copy(made.is_broad ? c->broader : c->kind);
		*link = xmalloc(sizeof(made));
		**link = made;
	}
	return *link;
}

bool
audit_quota_admit(
    struct audit_quota *q, const struct audit_claim *c, int64_t now)
{
	struct audit_kind *k;
	bool is_admitted;

	mutex_lock(&q->mutex);
	k = find_or_add_kind(q, c);
	is_admitted =
	    k->admitted < k->limit.burst && rate_limit_admit(&k->limit, now);
	if (is_admitted)
		k->admitted++;
	else if (k->omitted++ == 0)
		k->omitted_since_ms = now;
	mutex_unlock(&q->mutex);
	return is_admitted;
}

static void
collect_count(struct audit_kind *k, json_t *counts)
{
	json_t *count = json_deep_copy(k->members);

	json_object_set_new(count, "count", json_integer(k->omitted));
	json_array_append_new(counts, count);
	k->omitted = 0;
}

json_t *
audit_quota_collect(struct audit_quota *q, int64_t now)
{
	struct audit_kind **link = &q->kinds, *k;
	json_t *counts = json_array();

	mutex_lock(&q->mutex);
	while ((k = *link) != NULL) {
		k->admitted = 0;
		if (k->omitted > 0 &&
		    k->omitted_since_ms <= now - AUDIT_QUOTA_INTERVAL_MS)
			collect_count(k, counts);
		if (k->omitted > 0 || k->limit.empty_ms > now) {
			link = &k->next;
			continue;
		}
		*link = k->next;
		json_decref(k->members);
		free(k);
	}
	mutex_unlock(&q->mutex);
	return counts;
}
