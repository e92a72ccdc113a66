#include "config.h"

#include "store/access/access.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/streams.h"
#include "store/read/id_search.h"
#include "store/read/stream.h"

static enum err
search_stream(struct txn *tx, const struct id_search *s, uint64_t stream_id)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream stream;
	struct slice name;
	int64_t number;
	size_t n;
	enum err e = tbl_event_ids_get(tx, stream_id, &s->id, &number);

	if (e == ERR_OK)
		e = tbl_streams_name(tx, stream_id, raw, &n);
	if (e == ERR_OK)
		e = page_copy(s->page, slice(raw, n), &name);
	if (e == ERR_OK)
		e = access_lookup(tx, s->who, name, &stream);
	if (e == ERR_OK)
		e = stream_event(tx, &stream, number, s->page);
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM || e == ERR_DELETED ||
		       e == ERR_DENIED
		   ? ERR_OK
		   : e;
}

enum err
id_search_run(struct txn *tx, void *search)
{
	struct id_search *s = search;
	struct counters counters;
	size_t searched = 0;
	enum err e = tbl_counters_get(tx, &counters);

	page_reset(s->page);
	if (e != ERR_OK)
		return e;
	s->streams = counters.stream_id - 1;
	s->next = s->from == 0 || s->from > s->streams ? s->streams : s->from;
	while (e == ERR_OK && s->next > 0 && searched++ < ID_SEARCH_STREAMS &&
	       page_count(s->page) < ID_SEARCH_EVENTS)
		e = search_stream(tx, s, s->next--);
	return e;
}
