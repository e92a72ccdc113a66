#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/bdb/compact.h"
#include "store/bdb/handles.h"
#include "store/bdb/separators.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/tree_page.h"
#include "store/events/derived_name.h"
#include "store/events/name.h"

/*
 * Replace an item of an internal page, and log that (5.3.28: bt_put.c).  The
 * library exports it, but <db.h> has no call that is sure to change a
 * separator: compacting does so only where it can move rows.
 */
int __bam_irep(DBC *, void *page, uint32_t slot, DBT *head, DBT *key);

#define ITEM_IN_PAGE 1 /* an item's type: not deleted, and no overflow */
#define LEAF_HEAD    3 /* bytes of a leaf's item before its key */
#define ALIGNMENT    4 /* of items */

struct item_head {
	uint16_t length; /* of the key, which follows */
	uint8_t type, unused;
	db_pgno_t child;
	uint32_t records;
};

#define MAX_LEVELS 16
#define KEY_MAX    1004 /* bytes; no key overflows its page */
_Static_assert(KEY_MAX >= STREAM_MAX_META_NAME && KEY_MAX % ALIGNMENT == 0,
    "the longest key fits, with its padding");

/* A transaction ends after so many leaves, or so many ms. */
#define LEAVES_AT_ONCE 256
#define MS_AT_ONCE     5

#define PAUSE_MS (4 * MS_AT_ONCE) /* after each, while others append */

struct key {
	unsigned char raw[KEY_MAX];
	size_t n;
};

/* An item of an internal page. */
struct step {
	db_pgno_t page;
	unsigned int slot;
	struct item_head head;
	struct key key;
};

/* The way from the root to a leaf. */
struct path {
	struct step steps[MAX_LEVELS];
	size_t n;
	struct key next; /* leads to the following leaf; empty: there is none */
};

struct renewal {
	enum table table;
	struct txn *tx;
	DB_MPOOLFILE *file;
	struct key from, next; /* of the transaction, and of the one after it */
	uint64_t position;     /* the next one, in the last transaction */
};

static struct slice
key_slice(const struct key *k)
{
	return slice(k->raw, k->n);
}

/* ERR_CORRUPT: the page has no such item. */
static enum err
read_item(const struct tree_page *page, unsigned int slot, struct step *out)
{
	const size_t head =
	    page->type == TYPE_LEAF ? LEAF_HEAD : sizeof(out->head);
	const unsigned char *raw = (const unsigned char *)page;
	size_t at;

	if (slot >= page->items || page->items > ENV_PAGE_BYTES / ALIGNMENT ||
	    (at = page->offsets[slot]) + head > ENV_PAGE_BYTES)
		return ERR_CORRUPT;
	memcpy(&out->head, raw + at, head);
	out->page = page->number;
	out->slot = slot;
	out->key.n = out->head.length;
	if (out->head.type != ITEM_IN_PAGE || out->key.n > KEY_MAX ||
	    at + head + out->key.n > ENV_PAGE_BYTES)
		return ERR_CORRUPT;
	memcpy(out->key.raw, raw + at + head, out->key.n);
	return ERR_OK;
}

/* Add the item that leads to a key.  The first of a page is never compared. */
static enum err
add_step(struct path *path, const struct tree_page *page, struct slice key)
{
	unsigned int low = 0, high = page->items, middle;
	struct step item;
	enum err e;

	if (page->type != TYPE_INTERNAL || path->n == MAX_LEVELS)
		return ERR_CORRUPT;
	while (high - low > 1) {
		middle = low + (high - low) / 2;
		if ((e = read_item(page, middle, &item)) != ERR_OK)
			return e;
		if (slice_order(key_slice(&item.key), key) <= 0) {
			low = middle;
		} else {
			high = middle;
			path->next = item.key;
		}
	}
	return read_item(page, low, &path->steps[path->n++]);
}

static enum err
get_page(const struct renewal *r, db_pgno_t number, struct tree_page **page)
{
	return env_err(r->file->get(r->file, &number, r->tx->handle, 0, page));
}

/* Returns e, unless the page cannot be released. */
static enum err
put_page(const struct renewal *r, struct tree_page *page, enum err e)
{
	int released = r->file->put(r->file, page, DB_PRIORITY_UNCHANGED, 0);

	return released != 0 ? env_err(released) : e;
}

/* It stops above the leaf.  The path is empty if the root is one. */
static enum err
find_path(const struct renewal *r, struct slice key, struct path *path)
{
	db_pgno_t number = ROOT_PAGE;
	struct tree_page *page;
	unsigned int level;
	enum err e;

	path->n = path->next.n = 0;
	while ((e = get_page(r, number, &page)) == ERR_OK) {
		level = page->level;
		if (level > 1)
			e = add_step(path, page, key);
		if ((e = put_page(r, page, e)) != ERR_OK || level <= 2)
			break;
		number = path->steps[path->n - 1].head.child;
	}
	return e;
}

/* The library frees a leaf with its last row, so there is one. */
static enum err
read_first_key(const struct renewal *r, db_pgno_t leaf, struct step *first)
{
	struct tree_page *page;
	enum err e = get_page(r, leaf, &page);

	if (e != ERR_OK)
		return e;
	e = page->type == TYPE_LEAF ? read_item(page, 0, first) : ERR_CORRUPT;
	return put_page(r, page, e);
}

/*
 * Put as much of the first key in a separator's place as it had bytes.  That
 * fits the page, and sorts between the old separator and the key: so every row
 * is found where it was, and readers need not wait.
 */
static enum err
replace_separator(
    const struct renewal *r, const struct step *old, const struct key *first)
{
	const size_t n = MIN(old->key.n, first->n);
	unsigned char padded[KEY_MAX] = {0};
	struct item_head head = old->head;
	DBT head_dbt = tbl_dbt(&head, sizeof(head));
	DBT key_dbt =
	    tbl_dbt(padded, (n + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT);
	struct tree_page *page;
	struct tbl_cursor c;
	enum err e = tbl_cursor_open(&c, r->tx, r->table, slice("", 0));

	head.length = (uint16_t)n;
	memcpy(padded, first->raw, n);
	if (e == ERR_OK && (e = get_page(r, old->page, &page)) == ERR_OK) {
		e = env_err(__memp_dirty(r->file, &page, NULL, r->tx->handle,
		    DB_PRIORITY_UNCHANGED, 0));
		if (e == ERR_OK)
			e = env_err(__bam_irep(
			    c.dbc, page, old->slot, &head_dbt, &key_dbt));
		e = put_page(r, page, e);
	}
	tbl_cursor_close(&c);
	return e;
}

static bool
may_show_value(enum table table, struct slice key)
{
	if (table == TABLE_INDEXES)
		return tbl_indexes_shows_content(key);
	return slice_starts(key, DERIVED_PROJECTION_PREFIX) ||
	       slice_starts(key, "$$" DERIVED_PROJECTION_PREFIX);
}

/* Renew the separators of the subtrees that begin with the path's leaf. */
static enum err
renew_path(const struct renewal *r, const struct path *path)
{
	const db_pgno_t leaf = path->steps[path->n - 1].head.child;
	struct step first = {.key.n = 0};
	const struct step *s;
	size_t i = path->n;
	enum err e = ERR_OK;

	do {
		s = &path->steps[--i];
		if (!may_show_value(r->table, key_slice(&s->key)))
			continue;
		if (first.key.n == 0)
			e = read_first_key(r, leaf, &first);
		if (e == ERR_OK &&
		    !slice_begins(key_slice(&first.key), key_slice(&s->key)))
			e = replace_separator(r, s, &first.key);
	} while (e == ERR_OK && i > 0 && s->slot == 0);
	return e;
}

/* The write lock keeps all writers out, so pages need only be latched. */
static enum err
renew_some(struct txn *tx, void *arg)
{
	struct renewal *r = arg;
	DB *db = env_table(tx->env, r->table);
	unsigned int leaves = 0;
	struct counters counters;
	struct path path;
	uint64_t revision = 0;
	int64_t end;
	enum err e;

	r->next.n = 0;
	if (db == NULL)
		return ERR_OK;
	if ((e = tbl_counters_get_for_update(tx, &counters)) != ERR_OK ||
	    (r->table == TABLE_INDEXES &&
		(e = tbl_indexes_get_revision(tx, &revision)) != ERR_OK) ||
	    (r->table == TABLE_INDEXES ? revision : counters.removed) == 0)
		return e;
	r->tx = tx;
	r->file = db->get_mpf(db);
	r->position = counters.position;
	r->next = r->from;
	end = clock_mono_ms() + MS_AT_ONCE;
	do {
		e = find_path(r, key_slice(&r->next), &path);
		if (e == ERR_OK && path.n > 0)
			e = renew_path(r, &path);
		r->next = path.next;
	} while (e == ERR_OK && r->next.n > 0 && ++leaves < LEAVES_AT_ONCE &&
		 clock_mono_ms() < end);
	return e;
}

static enum err
renew_table(
    struct env *env, enum table table, bool (*proceed)(void *), void *arg)
{
	struct renewal r = {.table = table};
	uint64_t position;
	enum err e;

	for (;;) {
		if (!proceed(arg))
			return ERR_UNAVAILABLE;
		if (!compact_has_room(env))
			return ERR_DISK_FULL;
		position = r.position;
		e = txn_run_once(env, TXN_WRITE_LOCAL, renew_some, &r);
		if (e != ERR_OK || r.next.n == 0)
			return e;
		r.from = r.next;
		if (r.position != position)
			clock_sleep_ms(PAUSE_MS);
	}
}

enum err
separators_renew(struct env *env, bool (*proceed)(void *), void *arg)
{
	enum err e = renew_table(env, TABLE_INDEXES, proceed, arg);

	return e == ERR_OK ? renew_table(env, TABLE_STREAMS, proceed, arg) : e;
}
