#include "config.h"

#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "store/bdb/write_set.h"
#include "tests/simulation/backup/contents.h"
#include "tests/simulation/backup/memory_bucket.h"
#include "tests/simulation/world/random.h"

#define MAX_EVENTS 64
#define MARK_KEY   slice("\0\153", 2)
#define BIT(i)     ((event_set)1 << (i))

static struct {
	uint64_t position;
	int64_t time;
} events[MAX_EVENTS];
static size_t nevents;

static const struct commit **commits;
static size_t ncommits;
static event_set scavenged;

struct commit *
commit_new(const struct commit *previous, const struct host *h)
{
	struct commit *c = xcalloc(1, sizeof(*c));

	if (previous != NULL)
		*c = *previous;
	c->previous = previous;
	c->mark.sequence++;
	c->mark.previous_time = c->mark.time;
	c->mark.time = threads_time_of(h);
	commits = xrealloc(commits, (ncommits + 1) * sizeof(c));
	commits[ncommits++] = c;
	return c;
}

void
commit_append(struct commit *c)
{
	if (nevents == MAX_EVENTS)
		return;
	events[nevents].position = c->mark.position++;
	events[nevents].time = c->mark.time;
	c->events |= BIT(nevents++);
}

void
commit_fork(struct commit *c, enum backup_origin origin)
{
	backup_state_fork(&c->state, origin);
	c->erased_here = c->unlisted;
}

bool
commit_includes(const struct commit *c, const struct commit *earlier)
{
	while (c != NULL && c->mark.sequence > earlier->mark.sequence)
		c = c->previous;
	return c == earlier;
}

const struct commit *
commit_find(const struct commit_mark *mark)
{
	for (size_t i = ncommits; i-- > 0;)
		if (commits[i]->mark.sequence == mark->sequence &&
		    commits[i]->mark.time == mark->time)
			return commits[i];
	return NULL;
}

const struct commit *
commit_first_on(uint64_t timeline)
{
	for (size_t i = 0; i < ncommits; i++)
		if (commits[i]->state.timeline == timeline)
			return commits[i];
	return NULL;
}

static void
get_newest(void *batch)
{
	struct batch *b = batch;
	struct connection connection;
	struct repository r;

	memory_bucket_open(&r, &connection);
	batch_get_newest(&r, b->timeline, b);
}

const struct commit *
commit_shipped(uint64_t timeline)
{
	struct batch head = {.timeline = timeline};

	threads_call_outside(get_newest, &head);
	return head.number > 0 ? commit_find(&head.last) : NULL;
}

void
commit_write(struct buf *batch, const struct commit *last, uint64_t after)
{
	unsigned char raw[COMMIT_MARK_SIZE];

	if (last == NULL || last->mark.sequence <= after)
		return;
	commit_write(batch, last->previous, after);
	commit_mark_encode(raw, &last->mark);
	write_set_put(batch, TABLE_INDEXES, MARK_KEY, slice(raw, sizeof(raw)));
}

event_set
events_between(uint64_t first, uint64_t end)
{
	event_set found = 0;

	for (size_t i = 0; i < nevents; i++)
		if (events[i].position >= first && events[i].position < end)
			found |= BIT(i);
	return found;
}

uint64_t
events_end_at(event_set among, int64_t time)
{
	uint64_t end = 0;

	for (size_t i = 0; i < nevents; i++)
		if ((among & BIT(i)) != 0 && events[i].time <= time)
			end = MAX(end, events[i].position + 1);
	return end;
}

event_set
events_pick(event_set among)
{
	for (size_t n = random_below((size_t)__builtin_popcountll(among));
	     n > 0; n--)
		among &= among - 1;
	return among & -among;
}

event_set
events_scavenged(void)
{
	return scavenged;
}

static uint64_t
closed_end(const struct contents *c)
{
	return c->n > 0 ? c->segments[c->n - 1].end : 0;
}

event_set
contents_tail(const struct contents *c)
{
	return c->last->events & events_between(closed_end(c), UINT64_MAX);
}

void
contents_close_segment(struct contents *c)
{
	const event_set tail = contents_tail(c);
	const struct segment_model s = {closed_end(c), c->last->mark.position,
	    tail, tail & ~c->last->erased};

	if (tail != 0 && c->n < MAX_SEGMENTS)
		c->segments[c->n++] = s;
}

bool
segment_model_has_waste(const struct segment_model *s, const struct commit *c)
{
	return (s->events & ~c->events) != 0 || (s->data & c->erased) != 0;
}

void
segment_model_rewrite(struct segment_model *s, const struct commit *c)
{
	scavenged |= s->events & ~c->events;
	s->events &= c->events;
	s->data &= s->events & ~c->erased;
}

struct segment
segment_model_describe(const struct segment_model *m)
{
	struct segment s = {.first = m->first, .end = m->end};

	be_put64(s.hash, random_hash(random_hash(m->events) + m->data));
	return s;
}

const struct chunk *
chunk_of(const struct blob *b)
{
	char key[REPOSITORY_KEY_SIZE];
	const struct object *o;

	blob_key(key, b->id, 0);
	o = memory_bucket_find(key);
	return o != NULL ? (const void *)o->bytes : NULL;
}

const struct stored_segment *
segment_model_find(const struct catalog *c, const struct segment_model *m)
{
	const struct segment s = segment_model_describe(m);
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, &s);
	return catalog_segment(c, name);
}

event_set
segment_model_read(const struct segment_model *m)
{
	const struct catalog *c = memory_bucket_catalog();
	const struct stored_segment *own = segment_model_find(c, m);
	const struct chunk *chunk;
	event_set found = 0;

	if (own != NULL && chunk_of(&own->blob) != NULL)
		return m->events;
	for (size_t i = 0; i < c->nsegments; i++)
		if ((chunk = chunk_of(&c->segments[i].blob)) != NULL)
			found |= chunk->events & m->events;
	return found;
}

bool
segment_model_recall(struct segment_model *m)
{
	const event_set found = segment_model_read(m);

	if ((m->events & ~found & ~scavenged) != 0)
		return false;
	m->events = found;
	m->data &= found;
	return true;
}
