#include "config.h"

#include <assert.h>
#include <nettle/sha2.h>
#include <string.h>

#include "lib/be.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/tables/user_keys.h"
#include "store/bdb/write_set.h"

#define HASHED      255 /* in place of the length */
#define CONCEALED   254 /* likewise */
#define HAS_RULE    128 /* added to the kind */
#define DIGEST_SIZE INDEX_DIGEST_SIZE
#define GET_TRIES   3
#define KEY_MAX     INDEX_ROW_KEY_MAX

#define REVISION_KEY slice("\0\176", 2)
#define NAMELESS     slice("\0\174", 2) /* begins a key in a write set */

/* Precedes the length in the supplement.  Backfill keys all sort below it. */
static const unsigned char supplement[] = {0, 255};

/* Write what precedes the length; returns how many bytes that is. */
static size_t
put_prefix(unsigned char *raw, enum index_kind kind, uint64_t rule)
{
	if (kind == INDEX_SUPPLEMENT_KIND && rule == INDEX_SUPPLEMENT_ID) {
		memcpy(raw, supplement, sizeof(supplement));
		return sizeof(supplement);
	}
	raw[0] = (unsigned char)kind;
	if (rule == 0)
		return 1;
	raw[0] += HAS_RULE;
	be_put64(raw + 1, rule);
	return INDEX_PREFIX_MAX;
}

static size_t
prefix_size(unsigned char first)
{
	if (first == supplement[0])
		return sizeof(supplement);
	return first >= HAS_RULE ? INDEX_PREFIX_MAX : 1;
}

static bool
is_of_content(unsigned char first)
{
	return index_is_of_content((enum index_kind)(first % HAS_RULE));
}

static bool
is_digest(unsigned char length)
{
	return length == HASHED || length == CONCEALED;
}

enum index_kind
tbl_indexes_key_kind(const struct index_key *k)
{
	return k->raw[0] == supplement[0]
		   ? INDEX_SUPPLEMENT_KIND
		   : (enum index_kind)(k->raw[0] % HAS_RULE);
}

bool
tbl_indexes_key_is_concealed(const struct index_key *k)
{
	return k->raw[prefix_size(k->raw[0])] == CONCEALED;
}

/* End a key that has its prefix. */
static void
put_name(struct index_key *k, struct slice name)
{
	size_t at = prefix_size(k->raw[0]);
	const bool is_long = name.n > INDEX_NAME_MAX;
	struct sha256_ctx sha;

	k->name_len = 0;
	if (name.n == 0 || (!is_long && !is_of_content(k->raw[0]))) {
		k->raw[at++] = (unsigned char)name.n;
		if (name.n > 0)
			memcpy(k->raw + at, name.p, name.n);
		k->n = at + name.n;
		return;
	}
	if (!is_long) {
		memcpy(k->name, name.p, name.n);
		k->name_len = (unsigned char)name.n;
	}
	k->raw[at++] = is_long ? HASHED : CONCEALED;
	sha256_init(&sha);
	sha256_update(&sha, name.n, (const uint8_t *)name.p);
	sha256_digest(&sha, DIGEST_SIZE, k->raw + at);
	k->n = at + DIGEST_SIZE;
}

void
index_key_make(struct index_key *k, const struct index_name *name)
{
	put_prefix(k->raw, name->kind, name->rule);
	put_name(k, name->of);
}

void
index_key_make_user(struct index_key *k, uint64_t id,
    const unsigned char digest[INDEX_DIGEST_SIZE])
{
	const size_t at = put_prefix(k->raw, INDEX_TAG, id);

	assert(id > 0 && id % 2 == 0);
	k->raw[at] = HASHED;
	memcpy(k->raw + at + 1, digest, DIGEST_SIZE);
	k->n = at + 1 + DIGEST_SIZE;
	k->name_len = 0;
}

uint64_t
index_key_user_id(const struct index_key *k)
{
	const uint64_t id =
	    k->raw[0] == HAS_RULE + INDEX_TAG ? be_get64(k->raw + 1) : 0;

	return id % 2 == 0 ? id : 0;
}

void
index_key_set_rule(struct index_key *k, const struct index_rule *rule)
{
	const struct index_key old = *k;
	const size_t from = prefix_size(old.raw[0]),
		     to = put_prefix(k->raw, rule->kind, rule->id);

	assert(tbl_indexes_key_is_valid(&old));
	memcpy(k->raw + to, old.raw + from, old.n - from);
	k->n = to + old.n - from;
}

bool
tbl_indexes_key_retired(const struct index_key *k, struct index_key *out)
{
	if (!tbl_indexes_key_is_concealed(k))
		return false;
	*out = *k;
	out->raw[prefix_size(k->raw[0])] = HASHED;
	out->name_len = 0;
	return true;
}

bool
tbl_indexes_key_revive(struct index_key *k)
{
	const size_t at = prefix_size(k->raw[0]);

	if (!is_of_content(k->raw[0]) || k->raw[at] != HASHED)
		return false;
	k->raw[at] = CONCEALED;
	return true;
}

bool
tbl_indexes_key_has_kind(const struct index_key *k)
{
	if (k->raw[0] == supplement[0])
		return k->raw[1] == supplement[1];
	return k->raw[0] % HAS_RULE > 0 && k->raw[0] % HAS_RULE < INDEX_KINDS;
}

bool
tbl_indexes_key_is_valid(const struct index_key *k)
{
	size_t at;

	if (k->n == 0 || k->n <= (at = prefix_size(k->raw[0])) ||
	    !tbl_indexes_key_has_kind(k))
		return false;
	if (k->raw[at] == CONCEALED && !is_of_content(k->raw[0]))
		return false;
	if (is_digest(k->raw[at]))
		return k->n == at + 1 + DIGEST_SIZE;
	return k->raw[at] <= INDEX_NAME_MAX && k->n == at + 1 + k->raw[at];
}

bool
tbl_indexes_key_parse(struct index_key *k, struct slice raw)
{
	size_t at;

	if (raw.n == 0 || raw.n > sizeof(k->raw))
		return false;
	*k = (struct index_key){.n = raw.n};
	memcpy(k->raw, raw.p, raw.n);
	if (!tbl_indexes_key_is_valid(k))
		return false;
	if (!is_digest(k->raw[at = prefix_size(k->raw[0])]))
		put_name(k, slice_from(raw, at + 1));
	return true;
}

struct slice
tbl_indexes_key_reveal(
    const struct index_key *k, unsigned char out[INDEX_KEY_MAX])
{
	const size_t at = prefix_size(k->raw[0]);

	memcpy(out, k->raw, k->n);
	if (k->name_len == 0)
		return slice(out, k->n);
	out[at] = k->name_len;
	memcpy(out + at + 1, k->name, k->name_len);
	return slice(out, at + 1 + k->name_len);
}

bool
tbl_indexes_key_lacks_name(const struct index_key *k)
{
	return tbl_indexes_key_is_concealed(k) && k->name_len == 0;
}

bool
tbl_indexes_key_has_rule(
    const struct index_key *k, const struct index_rule *rule)
{
	unsigned char prefix[INDEX_PREFIX_MAX];

	return slice_begins(slice(k->raw, k->n),
	    slice(prefix, put_prefix(prefix, rule->kind, rule->id)));
}

bool
tbl_indexes_key_name(const struct index_key *k, struct slice *name)
{
	size_t at = prefix_size(k->raw[0]);

	*name = k->name_len > 0 ? slice(k->name, k->name_len)
				: slice_from(slice(k->raw, k->n), at + 1);
	return k->name_len > 0 || !is_digest(k->raw[at]);
}

void
index_block_begin(struct index_block *b, uint64_t number)
{
	b->number = number;
	b->n = 0;
	b->len = 0;
}

void
index_block_pad(struct index_block *b, unsigned int n)
{
	const struct index_entry gap = {.position = b->last};

	while (b->n < n)
		index_block_add(b, &gap);
}

void
index_block_add(struct index_block *b, const struct index_entry *e)
{
	unsigned char *p = b->raw + b->len;

	assert(b->n < INDEX_BLOCK &&
	       (b->n == 0 || e->position + index_entry_is_gap(e) > b->last));
	p = varint_put(p, b->n == 0 ? e->position : e->position - b->last);
	p = varint_put(p, e->stream_id);
	p = varint_put(p, (uint64_t)e->number);
	b->len = (size_t)(p - b->raw);
	b->last = e->position;
	b->n++;
}

/* False: the bytes are not an entry after the last one. */
static bool
read_entry(struct slice *rest, uint64_t last, struct index_entry *e)
{
	uint64_t step;

	if (!varint_take(rest, &step) || !varint_take(rest, &e->stream_id) ||
	    !varint_take_number(rest, &e->number) || step > UINT64_MAX - last)
		return false;
	e->position = last + step;
	return true;
}

void
index_block_read(
    const struct index_block *b, struct index_entry out[INDEX_BLOCK])
{
	struct slice rest = slice(b->raw, b->len);
	uint64_t last = 0;
	unsigned int i;

	for (i = 0; i < b->n && read_entry(&rest, last, &out[i]); i++)
		last = out[i].position;
	assert(i == b->n);
}

/* Count the entries of a row that was read. */
static enum err
check_block(struct index_block *b)
{
	struct slice rest = slice(b->raw, b->len);
	struct index_entry e;

	b->last = 0;
	for (b->n = 0; b->n < INDEX_BLOCK && rest.n > 0; b->n++) {
		if (!read_entry(&rest, b->last, &e) ||
		    (b->n > 0 && e.position == b->last &&
			!index_entry_is_gap(&e)))
			return ERR_CORRUPT;
		b->last = e.position;
	}
	return b->n > 0 && rest.n == 0 ? ERR_OK : ERR_CORRUPT;
}

static struct slice
make_key(unsigned char raw[KEY_MAX], const struct index_key *k, uint64_t number)
{
	memcpy(raw, k->raw, k->n);
	return slice(raw, k->n + tbl_number(raw + k->n, number).n);
}

/* ERR_NO_EVENT: it is a row of the table, but no block. */
static enum err
read_key(struct slice raw, struct index_key *k, uint64_t *number)
{
	unsigned char length;
	size_t at;

	if (raw.n > 0 && raw.p[0] == '\0' &&
	    !slice_begins(raw, slice(supplement, sizeof(supplement))))
		return ERR_NO_EVENT;
	if (raw.n == 0 || raw.n <= (at = prefix_size((unsigned char)raw.p[0])))
		return ERR_CORRUPT;
	length = (unsigned char)raw.p[at];
	k->n = at + 1 + (is_digest(length) ? DIGEST_SIZE : (size_t)length);
	k->name_len = 0;
	if (k->n > sizeof(k->raw) || k->n >= raw.n)
		return ERR_CORRUPT;
	memcpy(k->raw, raw.p, k->n);
	return tbl_number_read(slice_from(raw, k->n), number);
}

static struct slice
make_replicated_key(
    unsigned char raw[KEY_MAX], const struct index_key *k, uint64_t number)
{
	size_t n = tbl_indexes_key_lacks_name(k) ? NAMELESS.n : 0;

	memcpy(raw, NAMELESS.p, n);
	n += tbl_indexes_key_reveal(k, raw + n).n;
	return slice(raw, n + tbl_number(raw + n, number).n);
}

struct slice
tbl_indexes_stored_key(struct slice key, unsigned char out[INDEX_ROW_KEY_MAX])
{
	struct index_key plain, k;
	uint64_t number;

	if (key.n > NAMELESS.n && slice_begins(key, NAMELESS))
		return slice_from(key, NAMELESS.n);
	if (key.n == 0 || !is_of_content((unsigned char)key.p[0]) ||
	    read_key(key, &plain, &number) != ERR_OK ||
	    !tbl_indexes_key_parse(&k, slice(plain.raw, plain.n)))
		return key;
	return make_key(out, &k, number);
}

/* The cursor's current row; its value is read into the block. */
static enum err
read_block(
    const struct tbl_cursor *c, struct index_key *k, struct index_block *b)
{
	enum err e = read_key(tbl_cursor_key(c), k, &b->number);

	b->len = c->value.size;
	return e == ERR_OK ? check_block(b) : e;
}

static bool
ends_with_gap(const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];

	index_block_read(b, entries);
	return index_entry_is_gap(&entries[b->n - 1]);
}

/*
 * Make up a block of gaps, if it is one of those that are not stored.
 * ERR_TAKEN: the index goes on, so the block should be stored.
 */
static enum err
find_gap(struct txn *tx, const struct index_key *k, uint64_t number,
    struct index_block *b)
{
	unsigned char key[KEY_MAX];
	struct index_key before;
	struct tbl_cursor c;
	enum err e;

	c.value = tbl_dbt(b->raw, sizeof(b->raw));
	e = tbl_cursor_begin(&c, tx, TABLE_INDEXES, make_key(key, k, number));
	if (e == ERR_OK &&
	    !slice_begins(tbl_cursor_key(&c), slice(k->raw, k->n)))
		e = ERR_NO_EVENT;
	if (e == ERR_OK &&
	    slice_eq(tbl_cursor_key(&c), make_key(key, k, number)))
		e = ERR_TAKEN;
	if (e == ERR_OK && (e = tbl_cursor_get(&c, DB_PREV)) == ERR_OK)
		e = read_block(&c, &before, b);
	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e;
	if (index_key_order(&before, k) != 0 || !ends_with_gap(b))
		return ERR_TAKEN;
	index_block_begin(b, number);
	index_block_pad(b, INDEX_BLOCK);
	return ERR_OK;
}

static enum err
get_stored(struct txn *tx, const struct index_key *k, uint64_t number,
    struct index_block *b)
{
	struct tbl_value v = {.value = b->raw, .size = sizeof(b->raw)};
	unsigned char key[KEY_MAX];
	enum err e = tbl_get(tx, TABLE_INDEXES, make_key(key, k, number), &v);

	if (e != ERR_OK)
		return e;
	b->number = number;
	b->len = v.n;
	return check_block(b);
}

/*
 * Between two calls of a read, the write that has dropped a block may abort,
 * and then be applied after all.
 */
enum err
tbl_indexes_get(struct txn *tx, const struct index_key *k, uint64_t number,
    struct index_block *b)
{
	enum err e = ERR_TAKEN;
	int tries;

	for (tries = 0; tries < GET_TRIES && e == ERR_TAKEN; tries++)
		if ((e = get_stored(tx, k, number, b)) == ERR_NO_EVENT &&
		    number > 0)
			e = find_gap(tx, k, number, b);
	return e == ERR_TAKEN ? ERR_NO_EVENT : e;
}

enum err
tbl_indexes_put(
    struct txn *tx, const struct index_key *k, const struct index_block *b)
{
	const struct slice value = slice(b->raw, b->len);
	struct buf *writes = tx->writes;
	unsigned char key[KEY_MAX];
	enum err e;

	tx->writes = NULL; /* the write set gets another key */
	e = tbl_put(tx, TABLE_INDEXES, make_key(key, k, b->number), value);
	tx->writes = writes;
	if (e == ERR_OK && writes != NULL)
		write_set_put(writes, TABLE_INDEXES,
		    make_replicated_key(key, k, b->number), value);
	return e;
}

enum err
tbl_indexes_delete(struct txn *tx, const struct index_key *k, uint64_t number)
{
	struct buf *writes = tx->writes;
	unsigned char key[KEY_MAX];
	enum err e;

	tx->writes = NULL; /* likewise */
	e = tbl_delete(tx, TABLE_INDEXES, make_key(key, k, number));
	tx->writes = writes;
	if (e == ERR_OK && writes != NULL)
		write_set_delete(
		    writes, TABLE_INDEXES, make_replicated_key(key, k, number));
	return e;
}

/*
 * Where a retired index came back, a replica that ran release 0.4 meanwhile
 * still has entries in the block before.  So that block stays, as gaps.
 */
enum err
tbl_indexes_drop(struct txn *tx, const struct index_key *k, uint64_t number)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block b;
	enum err e = get_stored(tx, k, number, &b);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	index_block_read(&b, entries);
	if (number > 0 && !(tbl_indexes_key_is_concealed(k) &&
			      index_entry_is_gap(&entries[0]))) {
		if ((e = tbl_indexes_get(tx, k, number - 1, &b)) != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
		if (ends_with_gap(&b))
			return tbl_indexes_delete(tx, k, number);
	}
	b.last = entries[0].position;
	index_block_begin(&b, number);
	index_block_pad(&b, INDEX_BLOCK);
	return tbl_indexes_put(tx, k, &b);
}

struct orphans {
	struct txn *tx;
	const struct index_key *key;
};

/* A tbl_indexes_each_f, for an index that has lost its first block. */
static enum err
delete_orphan(void *arg, const struct index_key *k, const struct index_block *b)
{
	const struct orphans *o = arg;

	return index_key_order(k, o->key) == 0
		   ? tbl_indexes_delete(o->tx, k, b->number)
		   : ERR_NO_EVENT;
}

enum err
tbl_indexes_apply_delete(struct txn *tx, struct slice key)
{
	struct tbl_indexes_walk walk = {.each = delete_orphan};
	struct orphans orphans = {tx, &walk.key};
	enum err e = tbl_delete(tx, TABLE_INDEXES, key);

	if (e != ERR_OK || read_key(key, &walk.key, &walk.number) != ERR_OK ||
	    walk.number > 0 || !tbl_indexes_key_is_concealed(&walk.key))
		return e;
	walk.arg = &orphans;
	return tbl_indexes_each(tx, &walk);
}

/* The last block goes first, so that no reader finds it without block 0. */
static enum err
delete_ends(struct txn *tx, const struct index_key *k, struct index_block *last)
{
	enum err e;

	if ((e = tbl_indexes_last(tx, k, last)) != ERR_OK ||
	    (e = tbl_indexes_delete(tx, k, last->number)) != ERR_OK)
		return e;
	return last->number > 0 ? tbl_indexes_delete(tx, k, 0) : ERR_OK;
}

enum err
tbl_indexes_rename(
    struct txn *tx, const struct index_key *from, const struct index_key *to)
{
	struct index_block last, gaps = {.number = 0};
	enum err e;

	/* An earlier version may have used the name while it was retired. */
	if ((e = delete_ends(tx, to, &last)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((e = delete_ends(tx, from, &last)) != ERR_OK)
		return e;
	index_block_pad(&gaps, INDEX_BLOCK);
	if (last.number > 0 && (e = tbl_indexes_put(tx, to, &gaps)) != ERR_OK)
		return e;
	index_block_begin(&gaps, last.number);
	index_block_pad(&gaps, last.n - 1);
	index_block_add(&gaps, &(struct index_entry){.position = last.last});
	return tbl_indexes_put(tx, to, &gaps);
}

static struct slice
make_backfill_key(
    unsigned char raw[1 + INDEX_PREFIX_MAX], const struct index_rule *rule)
{
	raw[0] = '\0';
	if (rule->kind == INDEX_SUPPLEMENT_KIND &&
	    rule->id == INDEX_SUPPLEMENT_ID)
		return slice(raw, 1 + put_prefix(raw + 1, INDEX_TAG, 0));
	return slice(raw, 1 + put_prefix(raw + 1, rule->kind, rule->id));
}

static bool
shares_backfill(const struct index_rule *rule)
{
	return rule->id == 0 && rule->kind != INDEX_TAG;
}

enum err
tbl_indexes_get_backfill(
    struct txn *tx, const struct index_rule *rule, uint64_t *position)
{
	unsigned char key[1 + INDEX_PREFIX_MAX], raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e;

	if (shares_backfill(rule))
		return tbl_backfill_get(tx, TABLE_INDEXES, position);
	*position = 0;
	e = tbl_get(tx, TABLE_INDEXES, make_backfill_key(key, rule), &v);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return tbl_number_read(slice(raw, v.n), position);
}

enum err
tbl_indexes_put_backfill(
    struct txn *tx, const struct index_rule *rule, uint64_t position)
{
	unsigned char key[1 + INDEX_PREFIX_MAX], raw[VARINT_MOST];

	if (shares_backfill(rule))
		return tbl_backfill_put(tx, TABLE_INDEXES, position);
	return tbl_put(tx, TABLE_INDEXES, make_backfill_key(key, rule),
	    tbl_number(raw, position));
}

enum err
tbl_indexes_get_revision(struct txn *tx, uint64_t *revision)
{
	unsigned char raw[VARINT_MOST];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, REVISION_KEY, &v);

	*revision = 0;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return tbl_number_read(slice(raw, v.n), revision);
}

enum err
tbl_indexes_revise(struct txn *tx)
{
	unsigned char raw[VARINT_MOST];
	uint64_t revision;
	enum err e = tbl_indexes_get_revision(tx, &revision);

	if (e != ERR_OK)
		return e;
	return tbl_put(
	    tx, TABLE_INDEXES, REVISION_KEY, tbl_number(raw, revision + 1));
}

/* No block has the greatest number, so the last one sorts before it. */
static enum err
find_last(struct txn *tx, const struct index_key *k, struct index_block *b)
{
	unsigned char key[KEY_MAX];
	struct index_key found;
	struct tbl_cursor c;
	enum err e;

	/* Before the first index stand rows that are longer than any block. */
	c.value = tbl_dbt(b->raw, sizeof(b->raw));
	c.value.flags |= DB_DBT_PARTIAL;
	c.value.dlen = c.value.ulen;
	e = tbl_cursor_begin_below(
	    &c, tx, TABLE_INDEXES, make_key(key, k, UINT64_MAX));
	if (e == ERR_OK)
		e = read_block(&c, &found, b);
	tbl_cursor_close(&c);
	if (e != ERR_OK)
		return e;
	return slice_eq(slice(found.raw, found.n), slice(k->raw, k->n))
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

/*
 * Where there are many indexes, most have one block, and to read it by its key
 * takes half as long as to search for the last one.
 */
enum err
tbl_indexes_last(
    struct txn *tx, const struct index_key *k, struct index_block *b)
{
	enum err e = tbl_indexes_get(tx, k, 0, b);

	if (e == ERR_CORRUPT || (e == ERR_OK && b->n == INDEX_BLOCK))
		return find_last(tx, k, b);
	return e;
}

/* The next index follows all blocks of this one. */
enum err
tbl_indexes_next(
    struct txn *tx, const struct index_rule *rule, struct index_key *k)
{
	unsigned char key[KEY_MAX];
	struct index_block b;
	struct tbl_cursor c;
	enum err e;

	c.value = tbl_dbt(b.raw, sizeof(b.raw));
	e = tbl_cursor_begin(&c, tx, TABLE_INDEXES,
	    k->n > 0 ? make_key(key, k, UINT64_MAX)
		     : slice(key, put_prefix(key, rule->kind, rule->id)));
	if (e == ERR_OK)
		e = read_block(&c, k, &b);
	tbl_cursor_close(&c);
	return e == ERR_OK && !tbl_indexes_key_has_rule(k, rule) ? ERR_NO_EVENT
								 : e;
}

/* A tbl_scan_f. */
static enum err
visit_row(void *walk, struct slice key, struct slice value)
{
	const struct tbl_indexes_walk *w = walk;
	struct index_block b;
	struct index_key k;
	enum err e = read_key(key, &k, &b.number);

	if (e != ERR_OK)
		return e;
	if (b.number == UINT64_MAX || value.n == 0 || value.n > sizeof(b.raw))
		return ERR_CORRUPT;
	memcpy(b.raw, value.p, b.len = value.n);
	return (e = check_block(&b)) == ERR_OK ? w->each(w->arg, &k, &b) : e;
}

static enum err
scan_blocks(struct txn *tx, struct tbl_indexes_walk w)
{
	unsigned char key[KEY_MAX];
	const struct tbl_scan scan = {.table = TABLE_INDEXES,
	    .from = w.key.n > 0 ? make_key(key, &w.key, w.number + 1)
				: slice(supplement, sizeof(supplement)),
	    .each = visit_row,
	    .arg = &w};

	return tbl_scan(tx, &scan);
}

/* In a write the callback may change the table, so rows are read singly. */
enum err
tbl_indexes_each(struct txn *tx, const struct tbl_indexes_walk *w)
{
	unsigned char key[KEY_MAX];
	struct index_block b;
	struct index_key k;
	struct tbl_cursor c;
	enum err e;

	if (tx->kind == TXN_READ)
		return scan_blocks(tx, *w);
	k = w->key;
	b.number = w->number;
	do {
		c.value = tbl_dbt(b.raw, sizeof(b.raw));
		e = tbl_cursor_begin(&c, tx, TABLE_INDEXES,
		    k.n > 0 ? make_key(key, &k, b.number + 1)
			    : slice(supplement, sizeof(supplement)));
		if (e == ERR_OK)
			e = read_block(&c, &k, &b);
		tbl_cursor_close(&c); /* the callback may read: see tbl.h */
		if (e == ERR_OK && b.number == UINT64_MAX)
			return ERR_CORRUPT;
	} while (e == ERR_OK && (e = w->each(w->arg, &k, &b)) == ERR_OK);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
