#include "config.h"

#include "store/access/access.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/id_scan.h"
#include "store/bdb/tables/counters.h"
#include "store/read/id_search.h"
#include "store/read/stream.h"

/* One step ends after so many events with the id, and so many that are shown.
 */
#define MAX_MATCHES 5000
#define MAX_SHOWN   4

struct step {
	const struct id_search *search;
	size_t matches;
};

static enum err
show_event(struct txn *tx, const struct id_search *s, uint64_t position)
{
	struct block_record record;
	struct stream stream;
	struct slice name;
	enum err e = event_log_get(tx, position, &record);

	if (e == ERR_OK)
		e = page_copy(s->page, record.stream, &name);
	if (e == ERR_OK)
		e = access_lookup(tx, s->who, name, &stream);
	if (e == ERR_OK)
		e = stream_event(tx, &stream, record.number, s->page);
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM || e == ERR_DELETED ||
		       e == ERR_DENIED
		   ? ERR_OK
		   : e;
}

/* An id_scan_f. */
static enum err
take_match(struct txn *tx, void *arg, uint64_t position)
{
	struct step *step = arg;
	const enum err e = show_event(tx, step->search, position);

	if (e == ERR_OK && (++step->matches == MAX_MATCHES ||
			       page_count(step->search->page) == MAX_SHOWN))
		return ERR_NO_EVENT;
	return e;
}

enum err
id_search_run(struct txn *tx, void *search)
{
	struct id_search *s = search;
	struct step step = {.search = s};
	struct id_scan scan = {.id = s->id, .each = take_match, .arg = &step};
	struct counters counters;
	enum err e = tbl_counters_get(tx, &counters);
	double share_left;

	page_reset(s->page);
	if (e != ERR_OK)
		return e;
	scan.end = s->from == 0 || s->from > counters.position
		       ? counters.position
		       : s->from;
	e = id_scan_run(tx, &scan);
	share_left = (double)scan.end / (double)(counters.position + 1);
	s->streams = counters.stream_id - 1;
	s->searched = (uint64_t)((1 - share_left) * (double)s->streams);
	s->next = scan.end;
	return e;
}
