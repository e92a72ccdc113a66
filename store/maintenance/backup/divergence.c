#include "config.h"

#include <stdlib.h>
#include <zlib.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/backup/divergence.h"
#include "store/maintenance/backup/manifest.h"

/*
 * A scavenge keeps an event's id, unless its stream is deleted for good, or the
 * stream that it is metadata of.
 */
static enum err
find_scavenged(struct txn *tx, const struct event_stamp *s)
{
	char name[STREAM_MAX_META_NAME];
	struct stream_record stream;
	int64_t number;
	size_t n;
	enum err e = tbl_event_ids_get(tx, s->stream_id, &s->id, &number);

	if (e != ERR_NO_EVENT ||
	    (e = tbl_streams_name(tx, s->stream_id, name, &n)) != ERR_OK ||
	    (e = tbl_streams_get(tx, slice(name, n), &stream)) != ERR_OK)
		return e;
	if (stream.forgotten == 0 ||
	    crc32_z(0, (const Bytef *)name, n) != s->stream_crc)
		return ERR_NO_EVENT;
	if (name_is_meta(slice(name, n)))
		e = tbl_streams_get(tx, name_base(slice(name, n)), &stream);
	return e == ERR_OK && !stream.is_deleted ? ERR_NO_EVENT : e;
}

/* A txn_body_f. */
static enum err
find_last_event(struct txn *tx, void *arg)
{
	const struct divergence *d = arg;
	const struct event_stamp *last = &d->old->last;
	struct event_stamp found;
	struct counters c;
	enum err e;

	if ((e = tbl_counters_get(tx, &c)) != ERR_OK ||
	    (e = tbl_all_stamp_last(tx, last->end, &found)) != ERR_OK)
		return e == ERR_CORRUPT || e == ERR_IO ? ERR_WRONG_VERSION : e;
	if (found.end == last->end)
		return found.created == last->created ? ERR_OK
						      : ERR_WRONG_VERSION;
	if (c.position < last->end)
		return ERR_WRONG_VERSION;
	e = find_scavenged(tx, last);
	return e == ERR_NO_EVENT || e == ERR_NO_STREAM || e == ERR_CORRUPT
		   ? ERR_WRONG_VERSION
		   : e;
}

static bool
has_same_log(const char *data, const struct divergence *d)
{
	char *folder = manifest_folder(d->old, d->dir), *ours, *theirs;
	char name[ENV_LOG_NAME_SIZE];
	bool is_same;

	env_copy_log_name(name, d->old->last_log);
	ours = xasprintf("%s/%s", data, name);
	theirs = xasprintf("%s/%s", folder, name);
	is_same = files_are_same(&(struct files_part){
	    .from = ours, .to = theirs, .end = d->old->last_bytes});
	free(folder);
	free(ours);
	free(theirs);
	return is_same;
}

/* A backup before 0.6 names no last event, so only ids and the log can tell. */
enum err
divergence_check(struct env *env, struct divergence d)
{
	if (d.old->last.end != 0)
		return txn_run_once(env, TXN_READ, find_last_event, &d);
	if (d.continues_cluster ||
	    (d.has_same_id && manifest_is_layout_2(d.old)))
		return ERR_OK;
	return d.has_same_id && has_same_log(env_dir(env), &d)
		   ? ERR_OK
		   : ERR_WRONG_VERSION;
}
