#include "config.h"

#include <stdlib.h>

#include "connector/history.h"
#include "lib/alloc.h"

#define ALL "/streams/%%24all"

/* The last line of a page; its stream is empty if there is none. */
static bool
read_event(struct run *r, char *path, struct record *found)
{
	struct slice lines, line = {NULL, 0};

	*found = (struct record){.memory = NULL};
	if (!node_ask(&r->call, "GET", path, NULL))
		return run_blame_node(r, &r->call);
	for (lines = slice_trim(buf_slice(&r->call.response)); lines.n > 0;)
		line = slice_take(&lines, '\n');
	record_read(found, line);
	return true;
}

bool
history_find_store(struct run *r, char id[GUID_TEXT_LEN + 1])
{
	struct record first;
	const bool is_read = read_event(r,
	    xstrdup("/streams/%24connectors-changes/0/forward/1?format=ndjson"),
	    &first);

	guid_print(id, &first.event.id);
	record_fini(&first);
	return is_read;
}

bool
history_find_end(struct run *r, int64_t *end)
{
	struct record last;
	const bool is_read = read_event(
	    r, xasprintf(ALL "/head/backward/1?format=ndjson"), &last);

	*end = record_position(&last);
	record_fini(&last);
	return is_read;
}

bool
history_find_recent(struct run *r, size_t n, int64_t *from)
{
	char *query = run_print_filter(r);
	struct record oldest;
	const bool is_read = read_event(r,
	    xasprintf(
		ALL "/filtered/head/backward/%zu?format=ndjson&%s", n, query),
	    &oldest);

	*from = (int64_t)oldest.event.position;
	record_fini(&oldest);
	free(query);
	return is_read && (oldest.stream.n > 0 || history_find_end(r, from));
}

/*
 * After a restore or an import, positions may belong to other events, or be
 * refused as lost.  A later event in place of the last one only means that a
 * scavenge has removed that.
 */
bool
history_contains(struct run *r, const struct checkpoint *c, bool *contains)
{
	const bool has_id = *c->last_id != '\0';
	char id[GUID_TEXT_LEN + 1];
	struct record found;
	long status;

	if ((*contains = c->position == 0))
		return true;
	if (!read_event(r,
		xasprintf(ALL "/%lld/forward/1?format=ndjson",
		    (long long)(has_id ? c->last : c->position) - 1),
		&found)) {
		status = r->call.transfer.status;
		r->is_nodes_fault = status != 400 && status != 410;
		return !r->is_nodes_fault;
	}
	guid_print(id, &found.event.id);
	*contains = found.stream.n > 0 &&
		    (!has_id || record_position(&found) != c->last ||
			strcmp(id, c->last_id) == 0);
	record_fini(&found);
	return true;
}

bool
history_check(struct run *r)
{
	bool contains;

	if (!history_contains(r, &r->checkpoint, &contains))
		return false;
	r->is_fatal = !contains;
	return contains ||
	       connector_refuse(r->why,
		   "Its checkpoint, at position %lld, is not from this store's "
		   "history, as happens after a restore or an import. Start "
		   "it from a position, or run: rillctl connectors reset %s",
		   (long long)r->checkpoint.position, r->id);
}
