#include "config.h"

#include <sys/param.h>

#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/id_scan.h"
#include "store/events/block.h"
#include "store/events/event_record.h"

/* Of one run. */
#define MAX_SEGMENTS       1000
#define MAX_UNPACKED_BYTES ((uint64_t)128 << 20)

struct run {
	struct txn *tx;
	struct id_scan *scan;
	struct id_candidates candidates;
	struct stored_block block;
	struct buf records;
	struct buf matches; /* positions in the block */
	uint64_t unpacked_bytes;
};

static enum err
unpack_block(struct run *r, uint64_t position)
{
	enum err e;

	do {
		if ((e = block_reader_find(r->tx, position, &r->block)) !=
		    ERR_OK)
			return e;
		e = block_reader_unpack(r->tx, &r->block, &r->records);
		block_reader_release(&r->block);
	} while (e != ERR_OK && block_reader_is_stale(r->tx, &r->block));
	r->unpacked_bytes += r->records.n;
	return e;
}

static enum err
find_matches(struct run *r)
{
	struct slice rest = buf_slice(&r->records);
	struct block_record record;
	struct event ev;

	buf_reset(&r->matches);
	while (block_next(&rest, &record))
		if (event_decode(&ev, record.event) == ERR_OK &&
		    guid_cmp(&ev.id, &r->scan->id) == 0 &&
		    ev.position < r->scan->end)
			buf_add(&r->matches, &ev.position, sizeof(ev.position));
	return rest.n == 0 ? buf_error(&r->matches) : ERR_CORRUPT;
}

/* The last block that is left.  ERR_NO_EVENT: the run ends here. */
static enum err
scan_block(struct run *r)
{
	struct id_scan *scan = r->scan;
	const uint64_t *matches;
	size_t i;
	enum err e;

	if ((e = unpack_block(r, scan->end - 1)) != ERR_OK ||
	    (e = find_matches(r)) != ERR_OK)
		return e;
	matches = (const void *)r->matches.p;
	for (i = r->matches.n / sizeof(*matches); i-- > 0;) {
		scan->end = matches[i];
		if ((e = scan->each(r->tx, scan->arg, matches[i])) != ERR_OK)
			return e;
	}
	scan->end = r->block.key.first;
	return r->unpacked_bytes < MAX_UNPACKED_BYTES ? ERR_OK : ERR_NO_EVENT;
}

/* The same for the last segment. */
static enum err
scan_segment(struct run *r)
{
	struct id_scan *scan = r->scan;
	struct position_range segment = {.end = scan->end};
	enum err e = block_reader_find_id(r->tx, &segment, &r->candidates);
	const struct position_range *ranges =
	    (const void *)r->candidates.ranges.p;
	size_t i = r->candidates.ranges.n / sizeof(*ranges);

	while (e == ERR_OK && i-- > 0) {
		scan->end = MIN(scan->end, ranges[i].end);
		while (e == ERR_OK && scan->end > ranges[i].first)
			e = scan_block(r);
	}
	if (e == ERR_OK)
		scan->end = MIN(scan->end, segment.first);
	return e;
}

/* Empty appends take up positions, so the log may end before the scan begins.
 */
enum err
id_scan_run(struct txn *tx, struct id_scan *scan)
{
	struct run r = {.tx = tx, .scan = scan, .candidates.id = scan->id};
	uint64_t log_end;
	unsigned int n;
	enum err e = block_reader_end(tx, &log_end);

	if (e != ERR_OK)
		return e;
	scan->end = MIN(scan->end, log_end);
	for (n = 0; e == ERR_OK && scan->end > 0 && n < MAX_SEGMENTS; n++)
		e = scan_segment(&r);
	buf_fini(&r.candidates.ranges);
	buf_fini(&r.block.bytes);
	buf_fini(&r.records);
	buf_fini(&r.matches);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
