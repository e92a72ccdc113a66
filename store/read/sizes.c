#include "config.h"

#include <sys/param.h>

#include "lib/hash.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/index/cursor.h"
#include "store/index/settings.h"
#include "store/read/sizes.h"

enum { SYSTEM_STREAMS, NO_CATEGORY, FIRST_CATEGORY };

static enum err
rank_stream(struct stream_sizes *s, struct size_total stream)
{
	size_t at = s->nlargest;

	while (at > 0 && s->largest[at - 1].bytes < stream.bytes)
		at--;
	if (at == SIZES_LARGEST)
		return ERR_OK;
	s->nlargest += s->nlargest < SIZES_LARGEST;
	memmove(s->largest + at + 1, s->largest + at,
	    (s->nlargest - at - 1) * sizeof(stream));
	s->largest[at] = stream;
	return page_copy(s->page, stream.name, &s->largest[at].name);
}

/* The streams of a category follow each other. */
static enum err
add_to_category(struct stream_sizes *s, struct size_total stream)
{
	const struct slice category = name_category(stream.name);
	struct size_total *sum = &s->categories[s->ncategories - 1];
	enum err e = ERR_OK;

	if (name_is_system(stream.name)) {
		sum = &s->categories[SYSTEM_STREAMS];
	} else if (category.n == 0) {
		sum = &s->categories[NO_CATEGORY];
	} else if (!slice_eq(sum->name, category)) {
		*(sum = &s->categories[s->ncategories++]) =
		    (struct size_total){.streams = 0};
		e = page_copy(s->page, category, &sum->name);
	}
	sum->streams++;
	sum->events += stream.events;
	sum->bytes += stream.bytes;
	return e;
}

/* A tbl_streams_each_f.  ERR_TAKEN: enough for one call. */
static enum err
add_stream(void *arg, struct slice name, const struct stream_record *r)
{
	const struct size_total stream = {
	    name, 1, (uint64_t)(r->last - r->first) + 1, r->bytes};
	struct stream_sizes *s = arg;
	enum err e = ERR_OK;

	if (stream.bytes > 0 && (e = add_to_category(s, stream)) == ERR_OK)
		e = rank_stream(s, stream);
	if (e != ERR_OK || (++s->scanned < SIZES_MAX_STREAMS &&
			       s->ncategories < SIZES_MAX_CATEGORIES))
		return e;
	return (e = page_copy(s->page, name, &s->next)) == ERR_OK ? ERR_TAKEN
								  : e;
}

enum err
stream_sizes_read(struct txn *tx, void *sizes)
{
	struct stream_sizes *s = sizes;
	struct counters counters;
	enum err e = tbl_counters_get(tx, &counters);

	if (e != ERR_OK)
		return e;
	page_reset(s->page);
	s->categories[SYSTEM_STREAMS] = (struct size_total){.name = {"$", 1}};
	s->categories[NO_CATEGORY] = (struct size_total){.name = {"", 0}};
	s->ncategories = FIRST_CATEGORY;
	s->scanned = s->nlargest = s->next.n = 0;
	s->all = counters.stream_id - 1;
	e = tbl_streams_each(
	    tx, &(struct tbl_streams_walk){
		    .after = s->after, .each = add_stream, .arg = s});
	return e == ERR_TAKEN ? ERR_OK : e;
}

struct sample {
	uint64_t present;
	uint64_t measured, bytes; /* of those that are not only in the bucket */
};

/* ERR_NO_EVENT: it is gone. */
static enum err
sample_entry(struct sample *s, const struct index_cursor *c, uint64_t number)
{
	struct index_entry entries[INDEX_BLOCK],
	    *entry = &entries[number % INDEX_BLOCK];
	struct index_block b;
	struct block_record r;
	enum err e = tbl_indexes_get(c->tx, &c->key, number / INDEX_BLOCK, &b);

	if (e != ERR_OK || number % INDEX_BLOCK >= b.n)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	index_block_read(&b, entries);
	if ((e = tbl_events_position(c->tx, entry->stream_id, entry->number,
		 &entry->position)) != ERR_OK)
		return e;
	s->present++;
	if ((e = event_log_get_local(c->tx, entry->position, &r)) != ERR_OK)
		return e;
	s->measured++;
	s->bytes += r.event.n;
	return ERR_OK;
}

/* One from each part of the index.  A fixed stride could match a pattern. */
enum err
type_size_read(struct txn *tx, void *size)
{
	struct type_size *t = size;
	struct index_name name = {.kind = INDEX_TYPE, .of = t->total.name};
	struct index_cursor c = {.tx = tx};
	struct sample s = {0};
	uint64_t i, n;
	enum err e = index_settings_require(tx, &name);

	index_key_make(&c.key, &name);
	if (e != ERR_OK || (e = index_cursor_open(&c)) != ERR_OK)
		return e;
	n = MIN(c.length, SIZES_SAMPLE);
	for (i = 0; i < n; i++)
		if ((e = sample_entry(&s, &c,
			 i * c.length / n + hash_mix(i) % (c.length / n))) !=
			ERR_OK &&
		    e != ERR_NO_EVENT)
			return e;
	t->is_estimate = n < c.length || s.measured < s.present;
	t->total.events = c.length * s.present / MAX(n, 1);
	t->total.bytes = (uint64_t)((double)s.bytes * (double)t->total.events /
				    (double)MAX(s.measured, 1));
	return ERR_OK;
}
