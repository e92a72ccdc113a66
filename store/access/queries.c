#include "config.h"

#include "lib/identity.h"
#include "store/access/access.h"
#include "store/access/queries.h"
#include "store/events/filter.h"
#include "store/events/index_name.h"
#include "store/events/query.h"
#include "store/events/secondary_index.h"
#include "store/events/tag.h"
#include "store/read/stream.h"

static enum err
check_named_index(struct txn *tx, const struct identity *who,
    enum index_kind kind, struct slice of)
{
	char raw[sizeof("$tag-") + EVENT_MAX_TYPE];
	const char *prefix = index_name_prefix(kind);
	struct stream s;
	enum err e;

	assert(of.n <= EVENT_MAX_TYPE);
	if (identity_is_admin(who))
		return ERR_OK;
	memcpy(mempcpy(raw, prefix, strlen(prefix)), of.p, of.n);
	e = access_lookup(tx, who, slice(raw, strlen(prefix) + of.n), &s);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

enum err
query_access_check(
    struct txn *tx, const struct identity *who, const struct query *q)
{
	const struct query_item *item;
	size_t i;
	enum err e = ERR_OK;

	for (item = q->items; item < q->items + q->n; item++) {
		for (i = 0; i < item->ntags && e == ERR_OK; i++)
			e = check_named_index(
			    tx, who, INDEX_TAG, item->tags[i]);
		for (i = 0; i < item->ntypes && e == ERR_OK; i++)
			e = check_named_index(
			    tx, who, INDEX_TYPE, item->types[i]);
	}
	return e;
}

enum err
query_access_check_filter(
    struct txn *tx, const struct identity *who, const struct filter *f)
{
	struct slice tag = secondary_index_tag(filter_secondary_index(f));

	if (f->query != NULL)
		return query_access_check(tx, who, f->query);
	if (tag.n == 0 || tag.n > TAG_MAX_BYTES) /* no event has such a tag */
		return ERR_OK;
	return check_named_index(tx, who, INDEX_TAG, tag);
}
