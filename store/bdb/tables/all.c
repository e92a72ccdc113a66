#include "config.h"

#include <zlib.h>

#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"

static struct all_row
row_of(const struct block_record *r)
{
	return (struct all_row){
	    block_record_position(r), r->stream_id, r->number};
}

enum err
tbl_all_get(struct txn *tx, uint64_t position, struct all_row *row)
{
	struct block_record r;
	enum err e = event_log_get(tx, position, &r);

	if (e == ERR_OK)
		*row = row_of(&r);
	return e;
}

enum err
tbl_all_read(struct txn *tx, uint64_t from, struct all_row *rows, size_t *n)
{
	const size_t want = *n;
	struct block_record r;
	enum err e = ERR_OK;

	for (*n = 0; *n < want && (e = event_log_next(tx, from, &r)) == ERR_OK;
	     from = rows[(*n)++].position + 1)
		rows[*n] = row_of(&r);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_all_read_back(struct txn *tx, uint64_t end, struct all_row *rows, size_t *n)
{
	const size_t want = *n;
	struct block_record r;
	enum err e = ERR_OK;

	for (*n = 0;
	     *n < want && (e = event_log_previous(tx, end, &r)) == ERR_OK;
	     end = rows[(*n)++].position)
		rows[*n] = row_of(&r);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_all_stamp_last(struct txn *tx, uint64_t end, struct event_stamp *stamp)
{
	struct block_record last;
	struct event ev;
	enum err e = event_log_previous(tx, end, &last);

	*stamp = (struct event_stamp){0};
	if (e == ERR_OK && (e = event_decode(&ev, last.event)) == ERR_OK)
		*stamp = (struct event_stamp){.end = ev.position + 1,
		    .created = ev.created,
		    .id = ev.id,
		    .stream_id = last.stream_id,
		    .stream_crc = crc32_z(
			0, (const Bytef *)last.stream.p, last.stream.n)};
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
