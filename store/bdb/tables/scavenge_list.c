#include "config.h"

#include <assert.h>
#include <string.h>

#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/scavenge_list.h"
#include "store/bdb/tables/tbl.h"

#define PREFIX_SIZE 2
#define PREFIX      slice("\0\0", PREFIX_SIZE)
#define KEY_SIZE    (PREFIX_SIZE + VARINT_MOST)

static struct slice
make_key(unsigned char raw[KEY_SIZE], uint64_t id)
{
	memcpy(raw, PREFIX.p, PREFIX_SIZE);
	return slice(raw, PREFIX_SIZE + tbl_number(raw + PREFIX_SIZE, id).n);
}

static enum err
set_listed(struct txn *tx, uint64_t id, bool is_listed)
{
	unsigned char raw[KEY_SIZE], unused;
	const struct slice key = make_key(raw, id);
	struct tbl_value v = {.value = &unused, .size = sizeof(unused)};
	enum err e = tbl_get(tx, TABLE_STREAMS, key, &v);

	if (e == ERR_NO_EVENT)
		return is_listed ? tbl_put(tx, TABLE_STREAMS, key, slice("", 0))
				 : ERR_OK;
	return e == ERR_OK && !is_listed ? tbl_delete(tx, TABLE_STREAMS, key)
					 : e;
}

/* Of a stream that is deleted for good, or of its metastream. */
static bool
has_remains(const struct stream_record *r)
{
	return r->first <= r->last || r->forgotten < (uint64_t)r->last + 1;
}

/* Damage is for the scavenge to report, and must not fail a write. */
static bool
is_missing(enum err e)
{
	return e == ERR_NO_STREAM || e == ERR_CORRUPT;
}

static enum err
update_deleted(struct txn *tx, struct slice name, const struct stream_record *r)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	enum err e = set_listed(tx, r->id, has_remains(r));

	if (e != ERR_OK || name.n > STREAM_MAX_NAME)
		return e;
	if ((e = tbl_streams_get(tx, name_meta(raw, name), &meta)) != ERR_OK)
		return is_missing(e) ? ERR_OK : e;
	return set_listed(tx, meta.id, has_remains(&meta));
}

static enum err
update_meta(struct txn *tx, struct slice name, const struct stream_record *r)
{
	struct stream_record base;
	enum err e = tbl_streams_get(tx, name_base(name), &base);

	if (e != ERR_OK && !is_missing(e))
		return e;
	return set_listed(tx, r->id,
	    e == ERR_OK && base.is_deleted ? has_remains(r)
					   : r->first < r->last);
}

enum err
tbl_scavenge_list_update(
    struct txn *tx, struct slice name, const struct stream_record *r)
{
	const struct settings *s = &r->settings;

	assert(tx->writes == NULL);
	if (r->is_deleted)
		return update_deleted(tx, name, r);
	if (name_is_meta(name))
		return update_meta(tx, name, r);
	if (s->max_age == 0 && s->max_count == 0 && s->truncate_before == 0)
		return ERR_OK;
	return set_listed(tx, r->id,
	    r->first <= r->last &&
		(s->max_age > 0 ||
		    settings_limits(s, r->last, 0).first > r->first));
}

struct list_walk {
	tbl_scavenge_list_f *each;
	void *arg;
};

/* A tbl_scan_f. */
static enum err
visit_id(void *arg, struct slice key, struct slice value)
{
	const struct list_walk *w = arg;
	uint64_t id;
	enum err e;

	(void)value;
	if (!slice_begins(key, PREFIX))
		return ERR_NO_EVENT;
	e = tbl_number_read(slice_from(key, PREFIX_SIZE), &id);
	return e == ERR_OK ? w->each(w->arg, id) : e;
}

enum err
tbl_scavenge_list_each(
    struct txn *tx, uint64_t after, tbl_scavenge_list_f *each, void *arg)
{
	unsigned char raw[KEY_SIZE];
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = make_key(raw, after),
	    .is_exclusive = true,
	    .each = visit_id,
	    .arg = &(struct list_walk){each, arg}};

	return tbl_scan(tx, &scan);
}
