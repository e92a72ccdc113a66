#include "config.h"

#include <string.h>

#include "lib/be.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/event_ids.h"
#include "store/index/time_runs.h"
#include "store/settings/stream.h"
#include "store/write/target.h"

/*
 * How the ids of target_recreate_id() look: these bytes, then the number with
 * the highest bit set.
 */
static const unsigned char recreate_kind[8] = {
    0x72, 0x69, 0x6c, 0x6c, 0x61, 0x6e, 0x86, 0x77};
#define AT_NUMBER sizeof(recreate_kind)
#define BIT       (UINT64_C(1) << 63)

enum err
target_load(struct txn *tx, struct target *t, struct slice name)
{
	enum err e = tbl_streams_get_for_update(tx, name, &t->record);

	t->name = name;
	t->claimed = EVENT_NUMBER_NONE;
	t->is_new = e == ERR_NO_STREAM;
	if (!t->is_new)
		return e;
	tbl_streams_init(&t->record);
	return ERR_OK;
}

enum err
target_check_shown(
    struct txn *tx, const struct target *t, int64_t number, int64_t now)
{
	struct settings s =
	    name_is_meta(t->name) ? settings_of_metastream : t->record.settings;
	struct settings_limits limits;
	enum err e = defaults_add_retention(tx, t->name, &s);

	if (e != ERR_OK)
		return e;
	limits = settings_limits(&s, t->record.last, now);
	if (number < limits.first)
		return ERR_NO_EVENT;
	return time_runs_check_age(tx, t->record.id, number, limits.oldest);
}

struct guid
target_recreate_id(int64_t from)
{
	struct guid id;

	memcpy(id.b, recreate_kind, sizeof(recreate_kind));
	be_put64(id.b + AT_NUMBER, BIT | (uint64_t)from);
	return id;
}

/* Find the id of the stream's metastream.  ERR_NO_STREAM: it has none. */
static enum err
find_metastream(struct txn *tx, const struct target *t, uint64_t *id)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	enum err e;

	if (name_is_meta(t->name))
		return ERR_NO_STREAM;
	e = tbl_streams_get(tx, name_meta(raw, t->name), &meta);
	*id = meta.id;
	return e;
}

/*
 * Whether the stream was deleted and recreated, and began again at a number
 * after this one.
 */
static enum err
began_after(struct txn *tx, const struct target *t, int64_t number, bool *began)
{
	struct id_row next, last = {.id = target_recreate_id(number)};
	uint64_t meta;
	size_t n = 1;
	enum err e;

	*began = false;
	if ((e = find_metastream(tx, t, &meta)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	last.stream_id = meta;
	if ((e = tbl_event_ids_read(tx, &last, &next, &n)) != ERR_OK)
		return e;
	*began = n == 1 && next.stream_id == meta &&
		 memcmp(next.id.b, recreate_kind, sizeof(recreate_kind)) == 0;
	return ERR_OK;
}

/* Whether a soft deletion hides the event. */
static enum err
is_deleted(struct txn *tx, const struct target *t, int64_t number, bool *is)
{
	const struct settings *s = &t->record.settings;

	*is = settings_soft_deleted(s);
	if (*is || number >= s->truncate_before)
		return ERR_OK;
	return began_after(tx, t, number, is);
}

enum err
target_find_any_id(struct txn *tx, const struct target *t,
    const struct guid *id, int64_t *number)
{
	if (t->record.last == EVENT_NUMBER_NONE)
		return ERR_NO_EVENT;
	return tbl_event_ids_get(tx, t->record.id, id, number);
}

enum err
target_find_id(struct txn *tx, const struct target *t, const struct guid *id,
    int64_t *number)
{
	bool deleted = false;
	enum err e = target_find_any_id(tx, t, id, number);

	if (e == ERR_OK)
		e = is_deleted(tx, t, *number, &deleted);
	return e == ERR_OK && deleted ? ERR_NO_EVENT : e;
}

enum err
target_began_at(
    struct txn *tx, const struct target *t, int64_t number, bool *began)
{
	struct guid id = target_recreate_id(number);
	uint64_t meta;
	int64_t unused;
	enum err e = find_metastream(tx, t, &meta);

	if (e == ERR_OK)
		e = tbl_event_ids_get(tx, meta, &id, &unused);
	*began = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}
