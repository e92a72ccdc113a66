#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/hash.h"
#include "lib/memory_limit.h"
#include "store/events/event_record.h"
#include "store/maintenance/verify_summary.h"

#define MEMORY_SHARE 4
#define MAX_BUCKETS  ((size_t)1 << 22)

/* So many events in a row of a stream share a bucket. */
#define BUCKET_EVENTS 32

#define NAME_BITS 30
#define NAME_MASK ((1U << NAME_BITS) - 1)

struct stream_summary {
	unsigned int name : NAME_BITS; /* its hash */
	unsigned int has_record : 1, is_deleted : 1;
	uint32_t first, next, forgotten;
};

struct term {
	size_t bucket;
	uint64_t hash;
};

struct verify_summary {
	uint64_t seed; /* random, so that no fault hides in every run */
	struct stream_summary *streams; /* by id */
	uint64_t *buckets;
	size_t nstreams, nbuckets; /* the latter is a power of two */
	struct buf terms;          /* that await the commit */
};

enum err
verify_summary_new(
    struct verify_summary **out, uint64_t next_id, uint64_t events)
{
	struct verify_summary *s = *out = xcalloc(1, sizeof(*s));
	const uint64_t room =
	    memory_limit() / MEMORY_SHARE / sizeof(*s->streams);
	struct guid random;

	guid_random(&random);
	s->seed = be_get64(random.b);
	s->nstreams = (size_t)MIN(next_id, room);
	for (s->nbuckets = 1; s->nbuckets < MIN(events, MAX_BUCKETS);)
		s->nbuckets *= 2;
	s->streams = calloc(s->nstreams + 1, sizeof(*s->streams));
	s->buckets = calloc(s->nbuckets, sizeof(*s->buckets));
	if (s->streams != NULL && s->buckets != NULL)
		return ERR_OK;
	verify_summary_free(out);
	return ERR_NO_MEMORY;
}

void
verify_summary_free(struct verify_summary **sp)
{
	struct verify_summary *s = *sp;

	if (s == NULL)
		return;
	*sp = NULL;
	buf_fini(&s->terms);
	free(s->streams);
	free(s->buckets);
	free(s);
}

static bool
has_name(const struct verify_summary *s, uint64_t id, struct slice name)
{
	return id < s->nstreams &&
	       s->streams[id].name == (hash_bytes(s->seed, name) & NAME_MASK);
}

static bool
has_record(const struct verify_summary *s, uint64_t id)
{
	return id < s->nstreams && s->streams[id].has_record;
}

void
verify_summary_add_name(
    struct verify_summary *s, uint64_t id, struct slice name)
{
	if (id < s->nstreams)
		s->streams[id].name = hash_bytes(s->seed, name) & NAME_MASK;
}

bool
verify_summary_add_record(
    struct verify_summary *s, struct slice name, const struct stream_record *r)
{
	const uint64_t first = (uint64_t)r->first, next = (uint64_t)r->last + 1;
	struct stream_summary *stream;

	if (!has_name(s, r->id, name) ||
	    (first | next | r->forgotten) > UINT32_MAX)
		return false;
	stream = &s->streams[r->id];
	stream->has_record = true;
	stream->is_deleted = r->is_deleted;
	stream->first = (uint32_t)first;
	stream->next = (uint32_t)next;
	stream->forgotten = (uint32_t)r->forgotten;
	return true;
}

bool
verify_summary_get(
    const struct verify_summary *s, uint64_t id, struct stream_record *r)
{
	if (!has_record(s, id))
		return false;
	tbl_streams_init(r);
	r->id = id;
	r->is_deleted = s->streams[id].is_deleted;
	r->first = s->streams[id].first;
	r->last = (int64_t)s->streams[id].next - 1;
	r->forgotten = s->streams[id].forgotten;
	return true;
}

bool
verify_summary_has_stream(
    const struct verify_summary *s, uint64_t id, struct slice name)
{
	return has_record(s, id) && has_name(s, id, name);
}

static bool
covers(const struct verify_summary *s, const struct all_row *event)
{
	const struct stream_summary *stream;

	if (!has_record(s, event->stream_id))
		return false;
	stream = &s->streams[event->stream_id];
	if (event->number == EVENT_NUMBER_TOMB)
		return stream->is_deleted;
	return event->number >= stream->first && event->number < stream->next;
}

/* Streams of the same age are neighbours, and share the processor's cache. */
static size_t
bucket_of(const struct verify_summary *s, const struct all_row *event)
{
	const uint64_t offset =
	    hash_mix((uint64_t)event->number / BUCKET_EVENTS);

	return (size_t)(event->stream_id + offset) & (s->nbuckets - 1);
}

static uint64_t
hash_number(const struct verify_summary *s, const struct all_row *event)
{
	return hash_mix(
	    hash_mix(s->seed ^ event->stream_id) ^ (uint64_t)event->number);
}

static uint64_t
hash_position(const struct verify_summary *s, const struct all_row *event)
{
	return hash_mix(hash_number(s, event) ^ event->position);
}

static uint64_t
hash_id(const struct verify_summary *s, const struct all_row *event,
    const struct guid *id)
{
	return hash_bytes(hash_number(s, event), slice(id->b, sizeof(id->b)));
}

static bool
add_term(struct verify_summary *s, const struct all_row *event, uint64_t hash)
{
	const struct term term = {bucket_of(s, event), hash};

	if (!covers(s, event))
		return false;
	buf_add(&s->terms, &term, sizeof(term));
	return true;
}

bool
verify_summary_add_event(struct verify_summary *s, const struct all_row *event,
    const struct guid *id)
{
	return add_term(
	    s, event, hash_position(s, event) + hash_id(s, event, id));
}

void
verify_summary_subtract_position(
    struct verify_summary *s, const struct all_row *event)
{
	add_term(s, event, -hash_position(s, event));
}

void
verify_summary_subtract_id(struct verify_summary *s, const struct id_row *row)
{
	const struct all_row event = {
	    .stream_id = row->stream_id, .number = row->number};

	add_term(s, &event, -hash_id(s, &event, &row->id));
}

void
verify_summary_begin(struct verify_summary *s)
{
	buf_reset(&s->terms);
}

enum err
verify_summary_commit(struct verify_summary *s)
{
	const struct term *terms = (const void *)s->terms.p;
	size_t i;

	for (i = 0; i < s->terms.n / sizeof(*terms); i++)
		s->buckets[terms[i].bucket] += terms[i].hash;
	return buf_error(&s->terms);
}

bool
verify_summary_is_balanced(const struct verify_summary *s)
{
	size_t i;

	for (i = 0; i < s->nbuckets; i++)
		if (s->buckets[i] != 0)
			return false;
	return true;
}

bool
verify_summary_suspects(
    const struct verify_summary *s, const struct all_row *event)
{
	return covers(s, event) && s->buckets[bucket_of(s, event)] != 0;
}
