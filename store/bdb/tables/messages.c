#include "config.h"

#include <assert.h>
#include <string.h>

#include "store/bdb/tables/messages.h"
#include "store/bdb/tables/tbl.h"

#define KIND_GROUP    1
#define KIND_MESSAGES 2

#define KEY_MAX (2 + GROUP_KEY_MAX + 1 + VARINT_MOST)

static_assert(
    MESSAGE_BLOCK_BYTES <= GROUP_ROW_MAX, "a group is the longest row");

/* In the first byte of a message, above its place. */
#define WAITS      0x20u
#define RESERVED   0x40u
#define RESTRICTED 0x80u

#define DUE_BITS 44

bool
message_differs(const struct message *m, const struct message *before)
{
	return m->state != before->state || m->retries != before->retries ||
	       m->due != before->due || m->source != before->source ||
	       m->assignee != before->assignee ||
	       m->is_restricted != before->is_restricted;
}

/*
 * The assignee shares a field with due, so that versions before 0.4 can read
 * the row.  To them a message in flight has timed out; a reserved one is due.
 */
static uint64_t
pack_due(const struct message *m)
{
	assert(m->assignee < MESSAGE_ASSIGNEES);
	if (m->state == MESSAGE_WAITING && m->assignee > 0)
		return GROUP_SCAN_IS_TIME + (uint64_t)m->assignee;
	return (uint64_t)m->assignee << DUE_BITS | (uint64_t)m->due;
}

static void
unpack_due(struct message *m, bool is_reserved)
{
	m->assignee = 0;
	if (is_reserved) {
		m->assignee = (uint32_t)(m->due - GROUP_SCAN_IS_TIME);
		m->due = 0;
	} else if (m->due != INT64_MAX) {
		m->assignee = (uint32_t)(m->due >> DUE_BITS);
		m->due &= (INT64_C(1) << DUE_BITS) - 1;
	}
}

static unsigned int
flags_of(const struct message *m)
{
	unsigned int flags = m->is_restricted ? RESTRICTED : 0;

	if (m->state == MESSAGE_WAITING)
		flags |= m->assignee > 0 ? WAITS | RESERVED : WAITS;
	return flags;
}

/* The key of a block; *prefix gets what those of all blocks begin with. */
static struct slice
make_block_key(unsigned char raw[KEY_MAX], const struct group_key *k,
    uint64_t number, struct slice *prefix)
{
	raw[0] = 0;
	raw[k->is_filtered] = KIND_MESSAGES;
	memcpy(raw + k->is_filtered + 1, k->raw, k->n);
	*prefix = slice(raw, k->is_filtered + 1u + k->n);
	raw[prefix->n++] = '\0';
	return slice(raw, prefix->n + tbl_number(raw + prefix->n, number).n);
}

static size_t
encode_block(
    unsigned char out[MESSAGE_BLOCK_BYTES], const struct message_block *b)
{
	const struct message *m;
	unsigned char *p = out;

	for (m = b->messages; m < b->messages + b->n; m++) {
		*p++ = (unsigned char)((uint64_t)m->place % MESSAGE_BLOCK |
				       flags_of(m));
		p = varint_put(p, m->retries);
		p = varint_put(p, pack_due(m));
		p = varint_put(p, m->source);
		memcpy(p, m->id.b, sizeof(m->id.b));
		p += sizeof(m->id.b);
	}
	return (size_t)(p - out);
}

static bool
read_message(struct slice *rest, uint64_t block, struct message *m)
{
	unsigned char first = (unsigned char)rest->p[0];
	uint64_t retries;

	*rest = slice_from(*rest, 1);
	if (!varint_take(rest, &retries) || retries > UINT32_MAX ||
	    !varint_take_number(rest, &m->due) ||
	    !varint_take(rest, &m->source) || rest->n < sizeof(m->id.b))
		return false;
	m->place = (int64_t)(block * MESSAGE_BLOCK + first % MESSAGE_BLOCK);
	m->state = (first & WAITS) != 0 ? MESSAGE_WAITING : MESSAGE_IN_FLIGHT;
	m->retries = (uint32_t)retries;
	m->is_restricted = (first & RESTRICTED) != 0;
	unpack_due(m, (first & RESERVED) != 0);
	memcpy(m->id.b, rest->p, sizeof(m->id.b));
	*rest = slice_from(*rest, sizeof(m->id.b));
	return m->assignee < MESSAGE_ASSIGNEES;
}

static enum err
decode_block(struct message_block *b, struct slice rest)
{
	for (b->n = 0; rest.n > 0; b->n++)
		if (b->n == MESSAGE_BLOCK ||
		    !read_message(&rest, b->number, &b->messages[b->n]) ||
		    (b->n > 0 &&
			b->messages[b->n].place <= b->messages[b->n - 1].place))
			return ERR_CORRUPT;
	return b->n > 0 ? ERR_OK : ERR_CORRUPT;
}

/* A cursor among the blocks of a group. */
struct blocks {
	struct tbl_cursor cursor;
	unsigned char key[KEY_MAX], value[GROUP_ROW_MAX];
	struct slice prefix; /* what the keys of all blocks begin with */
};

/* Go to this block, or the next one that there is in the table. */
static enum err
blocks_begin(struct blocks *w, struct txn *tx, const struct group_key *k,
    uint64_t number)
{
	w->cursor.value = tbl_dbt(w->value, sizeof(w->value));
	return tbl_cursor_begin(&w->cursor, tx, TABLE_GROUPS,
	    make_block_key(w->key, k, number, &w->prefix));
}

/* ERR_NO_EVENT: the cursor is past the last one. */
static enum err
blocks_read(const struct blocks *w, struct message_block *b)
{
	struct slice key = tbl_cursor_key(&w->cursor);
	enum err e;

	if (key.n <= w->prefix.n ||
	    !slice_eq(slice(key.p, w->prefix.n), w->prefix))
		return ERR_NO_EVENT;
	e = tbl_number_read(slice_from(key, w->prefix.n), &b->number);
	return e == ERR_OK ? decode_block(b, tbl_cursor_value(&w->cursor)) : e;
}

enum err
tbl_messages_next(struct txn *tx, const struct group_key *k, uint64_t number,
    struct message_block *b)
{
	struct blocks w;
	enum err e = blocks_begin(&w, tx, k, number);

	tbl_cursor_close(&w.cursor);
	return e == ERR_OK ? blocks_read(&w, b) : e;
}

enum err
tbl_messages_find(struct txn *tx, const struct group_key *k,
    const struct messages_search *search, struct message_block *b)
{
	struct blocks w;
	enum err e;

	assert(tx->kind != TXN_READ);
	e = blocks_begin(&w, tx, k, search->from);
	while (e == ERR_OK && (e = blocks_read(&w, b)) == ERR_OK &&
	       !search->picks(search->arg, b))
		e = tbl_cursor_get(&w.cursor, DB_NEXT);
	tbl_cursor_close(&w.cursor);
	return e;
}

enum err
tbl_messages_put(
    struct txn *tx, const struct group_key *k, const struct message_block *b)
{
	unsigned char raw[KEY_MAX], value[MESSAGE_BLOCK_BYTES];
	struct slice prefix, key = make_block_key(raw, k, b->number, &prefix);

	if (b->n == 0)
		return tbl_delete(tx, TABLE_GROUPS, key);
	return tbl_put(
	    tx, TABLE_GROUPS, key, slice(value, encode_block(value, b)));
}

enum err
tbl_messages_count(struct txn *tx, uint64_t *n)
{
	/* Where those of groups with a filter begin, and where they end. */
	const unsigned char filtered[] = {0, KIND_MESSAGES},
			    others = KIND_GROUP, first = KIND_MESSAGES;
	uint64_t behind, all;
	enum err e = tbl_count(tx, TABLE_GROUPS, slice(&first, 1), n);

	if (e == ERR_OK)
		e = tbl_count(tx, TABLE_GROUPS, slice(&others, 1), &behind);
	if (e == ERR_OK)
		e = tbl_count(
		    tx, TABLE_GROUPS, slice(filtered, sizeof(filtered)), &all);
	if (e == ERR_OK)
		*n += all - behind;
	return e;
}
