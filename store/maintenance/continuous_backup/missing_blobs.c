#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/bdb/segments/segment_format.h"
#include "store/maintenance/continuous_backup/missing_blobs.h"

static int
compare_entries(const void *a, const void *b)
{
	return strcmp(((const struct bucket_entry *)a)->key,
	    ((const struct bucket_entry *)b)->key);
}

/* The listing is sorted.  Only a missing chunk changes the key. */
static bool
lacks_chunk(const struct bucket_listing *l, const struct blob *b,
    char missing[REPOSITORY_KEY_SIZE])
{
	char key[REPOSITORY_KEY_SIZE];
	const struct bucket_entry wanted = {.key = key};
	uint64_t i;

	for (i = 0; i < b->chunks; i++) {
		blob_key(key, b->id, i);
		if (l->entries.n == 0 ||
		    bsearch(&wanted, l->entries.p,
			l->entries.n / sizeof(wanted), sizeof(wanted),
			compare_entries) == NULL) {
			memcpy(missing, key, sizeof(key));
			return true;
		}
	}
	return false;
}

/* False: the snapshot cannot need this segment. */
static bool
may_need(const struct snapshot *s, const struct stored_segment *stored,
    struct segment *range)
{
	if (!segment_file_is_named(stored->name))
		return false;
	segment_parse_name(range, stored->name);
	return range->end <= s->position &&
	       (stored->holders != 0 || stored->released > s->revision);
}

/*
 * Whether it surely needs a lost one.  That may have been rewritten after the
 * snapshot, or closed then if it ends with the snapshot's last event.
 */
static bool
needs_lost(
    const struct catalog *c, const struct snapshot *s, const bool *is_lost)
{
	uint64_t covered = 0, lost_end = 0, file_bytes = 0;
	struct segment range;
	size_t i;

	for (i = 0; i < c->nsegments; i++) {
		if (!may_need(s, &c->segments[i], &range))
			continue;
		if (is_lost[i]) {
			lost_end = MAX(lost_end, range.end);
			continue;
		}
		if (covered < MIN(range.first, lost_end))
			return true;
		covered = MAX(covered, range.end);
		file_bytes += c->segments[i].blob.bytes;
	}
	return covered < lost_end &&
	       (lost_end < s->position || file_bytes < s->segment_bytes);
}

static void
judge_snapshots(struct missing_blobs *m, const struct bucket_listing *l)
{
	const struct catalog *c = m->catalog;
	bool *is_lost = xcalloc(c->nsegments + 1, sizeof(*is_lost));
	char unused[REPOSITORY_KEY_SIZE];
	const struct snapshot *s;
	size_t i;

	for (i = 0; i < c->nsegments; i++)
		is_lost[i] = lacks_chunk(l, &c->segments[i].blob, m->key);
	for (i = 0; i < c->nsnapshots; i++)
		if ((s = &c->snapshots[i])->timeline == m->timeline &&
		    (lacks_chunk(l, &s->blob, m->key) ||
			(!m->spares_segments && needs_lost(c, s, is_lost))))
			m->is_spoiled[i] = true;
	for (i = 0; i < c->nerasures; i++)
		m->is_list_missing[i] |=
		    lacks_chunk(l, &c->erasures[i].blob, unused);
	free(is_lost);
}

enum err
missing_blobs_find(struct repository *r, struct missing_blobs *m)
{
	struct bucket_listing l = {
	    .prefix = BLOB_PREFIX, .scope = BUCKET_CURRENT};
	const enum err e = bucket_list(&r->bucket, &l);

	m->key[0] = '\0';
	if (e == ERR_OK && l.entries.n > 0)
		qsort(l.entries.p, l.entries.n / sizeof(struct bucket_entry),
		    sizeof(struct bucket_entry), compare_entries);
	if (e == ERR_OK)
		judge_snapshots(m, &l);
	bucket_listing_fini(&l);
	return e;
}
