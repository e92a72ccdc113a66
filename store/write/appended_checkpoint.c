#include "config.h"

#include <string.h>

#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/events/derived_name.h"
#include "store/events/protobuf.h"
#include "store/write/append.h"
#include "store/write/appended_checkpoint.h"

#define SUFFIX "-checkpoint"

struct slice
appended_checkpoint_group(const struct append *a)
{
	const size_t before = strlen(DERIVED_GROUP_PREFIX),
		     after = strlen(SUFFIX);
	const struct slice name = a->stream, none = slice("", 0);
	struct slice group;

	if (a->kind != APPEND_EVENTS || name.n <= before + after ||
	    !slice_starts(name, DERIVED_GROUP_PREFIX) ||
	    !slice_is(slice_from(name, name.n - after), SUFFIX) ||
	    identity_is_server(a->who))
		return none;
	group = slice(name.p + before, name.n - before - after);
	return memmem(group.p, group.n, "::", 2) != NULL ? group : none;
}

static bool
parse_half(struct slice text, const char *prefix, int64_t *n)
{
	return slice_starts(text, prefix) &&
	       json_int(slice_from(text, strlen(prefix)), n) && *n >= -1 &&
	       *n < INT64_MAX;
}

/* "C:8/P:8".  With 0 or -1, nothing is done yet. */
static bool
parse_position(struct slice text, int64_t *place)
{
	const struct slice first = slice_take(&text, '/');
	int64_t commit, prepare;

	if (text.p == NULL || !parse_half(first, "C:", &commit) ||
	    !parse_half(text, "P:", &prepare))
		return false;
	*place = commit <= 0 ? 0
			     : protobuf_to_position(
				   (uint64_t)commit, (uint64_t)(prepare + 1));
	return true;
}

/* Older versions of KurrentDB wrote the type without $, and a bare number. */
bool
appended_checkpoint_place(
    const struct append *a, struct slice stream, int64_t *place)
{
	const struct new_event *last = &a->events[a->n - 1];
	struct json_value v;
	struct event ev;

	if (event_decode(&ev, slice(last->record, last->record_len)) !=
		ERR_OK ||
	    !(slice_is(ev.type, "$SubscriptionCheckpoint") ||
		slice_is(ev.type, "SubscriptionCheckpoint")) ||
	    !json_parse(&v, ev.data, NULL))
		return false;
	if (v.kind == JSON_KIND_STRING)
		v.text = slice(v.text.p + 1, v.text.n - 2);
	if (slice_is(stream, "$all"))
		return parse_position(v.text, place);
	if (!parse_half(v.text, "", place))
		return false;
	++*place;
	return true;
}

const char *
appended_checkpoint_explain(const struct append *a)
{
	if (a->first == CHECKPOINT_NO_GROUP)
		return "The checkpoint would have no effect, because its "
		       "consumer group does not exist. Create the group first.";
	if (a->first == CHECKPOINT_OUT_OF_RANGE)
		return "The checkpoint is beyond the last event that its "
		       "consumer group can read, or at one that a restore has "
		       "lost.";
	return "A consumer group's checkpoint has the type "
	       "$SubscriptionCheckpoint. Its data is the last event that is "
	       "done, as a JSON string such as \"6\", or \"C:42/P:42\" for "
	       "$all.";
}
