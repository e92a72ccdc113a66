#include "config.h"

#include "cluster-agent/membership/pristine.h"
#include "store/access/case_sensitivity.h"
#include "store/bdb/tables/groups.h"
#include "store/bdb/tables/streams.h"

/* users_begin() writes four events, or this many with KurrentDB's accounts. */
#define FIRST_KURRENTDB_EVENTS 8

/* A tbl_streams_each_f.  ERR_TAKEN: somebody has written to the stream. */
static enum err
check_stream(void *position, struct slice name, const struct stream_record *r)
{
	const struct slice base = name_is_meta(name) ? name_base(name) : name;
	bool has_ops = *(const uint64_t *)position == FIRST_KURRENTDB_EVENTS;
	bool is_first =
	    slice_is(base, "$users") || slice_is(base, "$user-admin") ||
	    (has_ops && (slice_is(base, "$user-ops") ||
			    slice_is(name, CASE_SENSITIVITY_STREAM)));
	int64_t last = has_ops && slice_is(name, "$users") ? 1 : 0;

	return is_first && r->last <= last ? ERR_OK : ERR_TAKEN;
}

enum err
pristine_check(struct txn *tx, uint64_t position, bool *is_pristine)
{
	const struct tbl_streams_walk walk = {
	    .after = slice_str(""), .each = check_stream, .arg = &position};
	struct group_key key = {.n = 0};
	struct group_record group;
	enum err e = position > FIRST_KURRENTDB_EVENTS
			 ? ERR_TAKEN
			 : tbl_streams_each(tx, &walk);

	if (e == ERR_OK)
		e = tbl_groups_next(tx, slice_str(""), &key, &group);
	*is_pristine = e == ERR_NO_EVENT;
	return e == ERR_NO_EVENT || e == ERR_TAKEN ? ERR_OK : e;
}
