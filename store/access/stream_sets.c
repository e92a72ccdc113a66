#include "config.h"

#include <ctype.h>

#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/access/stream_sets.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/streams.h"
#include "store/events/index_name.h"
#include "store/events/name.h"
#include "store/index/merge.h"
#include "store/read/source.h"
#include "store/read/stream.h"

#define ROWS 256 /* of an index, read at a time */

/* A search among the metastreams: only a stream with one can have an $acl. */
struct search {
	struct txn *tx;
	const struct identity *who;
	struct slice category; /* empty: all ordinary streams */
	bool is_dashless;      /* of those, only names without a dash */
	size_t examined;
};

/* A stream that does not exist is checked against its ACLs all the same. */
static enum err
check_stream(struct txn *tx, const struct identity *who, struct slice name)
{
	struct stream s;
	enum err e = access_lookup_stored(tx, who, name, &s);

	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* Among all ordinary streams, results add nothing to their sources. */
static enum err
check_ordinary(const struct search *s, struct slice name)
{
	struct stream found;
	enum err e = stream_lookup(s->tx, name, &found);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	return access_check_lists(s->tx,
	    &(struct access_subject){name, found.settings.acl}, s->who,
	    ACCESS_READ);
}

/* The store decides where a category ends, so any separator counts here. */
static bool
is_wanted(const struct search *s, struct slice name)
{
	size_t n = s->category.n;

	if (n == 0)
		return !name_is_system(name) &&
		       (!s->is_dashless || slice_find(name, '-') == name.n);
	return name.n > n && !isalnum((unsigned char)name.p[n]);
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the walk behind the last one. */
static enum err
check_metastream(void *arg, struct slice meta, const struct stream_record *rec)
{
	struct search *s = arg;
	struct slice name;

	(void)rec;
	if (!name_is_meta(meta))
		return ERR_NO_EVENT;
	name = name_base(meta);
	if (name.n < s->category.n ||
	    !slice_eq(slice(name.p, s->category.n), s->category))
		return ERR_NO_EVENT;
	if (++s->examined > ACCESS_SET_MAX)
		return ERR_TOO_LARGE;
	if (!is_wanted(s, name))
		return ERR_OK;
	return s->category.n == 0 ? check_ordinary(s, name)
				  : check_stream(s->tx, s->who, name);
}

static enum err
check_streams(struct txn *tx, const struct identity *who, struct slice category)
{
	char first[STREAM_MAX_META_NAME];
	struct search s = {.tx = tx, .who = who, .category = category};
	struct tbl_streams_walk walk = {.after = name_meta(first, category),
	    .each = check_metastream,
	    .arg = &s};
	enum err e = check_stream(tx, who, slice_str("$all"));

	if (e != ERR_DENIED)
		return e;
	if ((e = access_check_defaults(tx, who, category)) == ERR_OK)
		e = tbl_streams_each(tx, &walk);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
access_set_ordinary(struct txn *tx, const struct identity *who)
{
	return check_streams(tx, who, slice("", 0));
}

/* A policy's rule can single out such names, so there all streams count. */
enum err
access_set_dashless(struct txn *tx, const struct identity *who)
{
	struct search s = {.tx = tx, .who = who, .is_dashless = true};
	const struct tbl_streams_walk walk = {
	    .after = slice_str("$$"), .each = check_metastream, .arg = &s};
	const struct access_subject any = {slice_str("any"), slice("", 0)};
	const struct policies *policies;
	enum err e = access_set_ordinary(tx, who);

	if (e != ERR_DENIED ||
	    (e = defaults_get_policies(tx, &policies)) != ERR_OK)
		return e;
	if (policies != NULL)
		return ERR_DENIED;
	if ((e = access_check_lists(tx, &any, who, ACCESS_READ)) == ERR_OK)
		e = tbl_streams_each(tx, &walk);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
access_set_category(
    struct txn *tx, const struct identity *who, struct slice category)
{
	return category.n > STREAM_MAX_NAME ? ERR_DENIED
					    : check_streams(tx, who, category);
}

enum err
access_set_feed(struct txn *tx, const struct identity *who, struct slice name)
{
	struct index_name index;
	enum err e =
	    name.n > STREAM_MAX_NAME ? ERR_DENIED : check_stream(tx, who, name);

	if (e != ERR_OK || !index_name_parse(name, &index))
		return e;
	return index.kind == INDEX_CATEGORY ||
		       index.kind == INDEX_CATEGORY_STREAMS
		   ? access_set_category(tx, who, index.of)
		   : access_set_ordinary(tx, who);
}

static enum err
check_rows(struct txn *tx, const struct identity *who,
    const struct index_merge_rows *found)
{
	char name[STREAM_MAX_META_NAME];
	enum err e = ERR_OK;
	size_t i, n;

	for (i = 0; i < found->n && e == ERR_OK; i++) {
		e = tbl_streams_name(tx, found->rows[i].stream_id, name, &n);
		if (e == ERR_OK)
			e = check_stream(tx, who, slice(name, n));
	}
	return e == ERR_NO_EVENT ? ERR_DENIED : e;
}

enum err
access_set_type(struct txn *tx, const struct identity *who, struct slice type)
{
	struct all_row rows[ROWS];
	struct index_merge_rows found = {.rows = rows, .n = ROWS};
	struct index_merge index = {.n = 1};
	struct indexed_position indexed;
	size_t examined = 0;
	enum err e = source_indexed(tx, &indexed);

	if (e != ERR_OK)
		return e;
	if (indexed.position < indexed.end || type.n > STREAM_MAX_NAME ||
	    slice_starts(type, "$"))
		return ERR_DENIED;
	index_key_make(&index.keys[0],
	    &(struct index_name){.kind = INDEX_TYPE, .of = type});
	while (e == ERR_OK && found.n == ROWS) {
		if ((e = index_merge_read(tx, &index, &found)) != ERR_OK ||
		    found.n == 0)
			break;
		if ((examined += found.n) > ACCESS_SET_MAX)
			return ERR_TOO_LARGE;
		found.at = rows[found.n - 1].position + 1;
		e = check_rows(tx, who, &found);
	}
	return e;
}
