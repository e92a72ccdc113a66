#include "config.h"

#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/write/erasure.h"
#include "store/write/erasure_history.h"

/* It bounds what one append reads under the write lock. */
#define MAX_RECORDS 1000

/* ERR_NO_EVENT: the record is of other streams. */
static enum err
match_record(const struct event *record, struct slice stream)
{
	struct json_value data, named;
	struct buf name = {0};
	enum err e;

	if (slice_is(record->type, "$ErasureInherited") ||
	    !json_parse(&data, record->data, NULL) ||
	    json_member(data, "tagKey").kind == JSON_KIND_STRING)
		return ERR_OK;
	if ((named = json_member(data, "stream")).kind != JSON_KIND_STRING)
		return ERR_NO_EVENT;
	json_unescape(&name, named.text);
	if ((e = buf_error(&name)) == ERR_OK &&
	    !slice_eq(buf_slice(&name), stream))
		e = ERR_NO_EVENT;
	buf_fini(&name);
	return e;
}

enum err
erasure_history_find(struct txn *tx, struct slice stream)
{
	struct stream_record erasures;
	struct block_record r;
	struct event ev;
	uint64_t position;
	int64_t number;
	enum err e = tbl_streams_get(tx, slice_str(ERASURE_STREAM), &erasures);

	if (e != ERR_OK || erasures.last >= MAX_RECORDS)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	for (number = erasures.last; number >= 0; number--) {
		e = tbl_events_position(tx, erasures.id, number, &position);
		if (e == ERR_OK)
			e = event_log_get_local(tx, position, &r);
		if (e != ERR_OK || (e = event_decode(&ev, r.event)) != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		if ((e = match_record(&ev, stream)) != ERR_NO_EVENT)
			return e;
	}
	return ERR_NO_EVENT;
}
