#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"

#define AT_TABLE     0
#define AT_IS_DELETE 1
#define AT_KEY_LEN   2
#define AT_VALUE_LEN 6
#define HEAD_SIZE    10

static void
add_written_row(struct buf *b, const struct written_row *row)
{
	unsigned char head[HEAD_SIZE];

	head[AT_TABLE] = (unsigned char)row->table;
	head[AT_IS_DELETE] = row->is_delete;
	be_put32(head + AT_KEY_LEN, (uint32_t)row->key.n);
	be_put32(head + AT_VALUE_LEN, (uint32_t)row->value.n);
	buf_add(b, head, sizeof(head));
	buf_add_slice(b, row->key);
	buf_add_slice(b, row->value);
}

void
write_set_put(struct buf *b, enum table t, struct slice key, struct slice value)
{
	add_written_row(
	    b, &(struct written_row){.table = t, .key = key, .value = value});
}

void
write_set_delete(struct buf *b, enum table t, struct slice key)
{
	add_written_row(b,
	    &(struct written_row){.table = t, .is_delete = true, .key = key});
}

bool
write_set_next(struct slice *rest, struct written_row *row)
{
	const unsigned char *head = (const unsigned char *)rest->p;
	size_t key_len, value_len;

	if (rest->n < HEAD_SIZE || head[AT_TABLE] >= tables_count())
		return false;
	key_len = be_get32(head + AT_KEY_LEN);
	value_len = be_get32(head + AT_VALUE_LEN);
	if (key_len > rest->n - HEAD_SIZE ||
	    value_len > rest->n - HEAD_SIZE - key_len)
		return false;
	*row = (struct written_row){.table = head[AT_TABLE],
	    .is_delete = head[AT_IS_DELETE] != 0,
	    .key = slice(rest->p + HEAD_SIZE, key_len),
	    .value = slice(rest->p + HEAD_SIZE + key_len, value_len)};
	*rest = slice_from(*rest, HEAD_SIZE + key_len + value_len);
	return true;
}

enum err
write_set_apply(struct txn *tx, struct slice rows)
{
	struct written_row row;
	enum err e;

	while (write_set_next(&rows, &row)) {
		e = row.is_delete ? tbl_delete(tx, row.table, row.key)
				  : tbl_put(tx, row.table, row.key, row.value);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
	}
	return rows.n == 0 ? ERR_OK : ERR_CORRUPT;
}
