#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/mutex.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/index/content_keys.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/write/append.h"

/* An event's keys may take as many bytes as its record, and so many more. */
#define SPARE_BYTES (2 * sizeof(struct index_key))

struct generation {
	uint64_t number;
	size_t users; /* the content_rules are one, while it is current */
	struct index_rules rules;
};

struct content_rules {
	struct mutex mutex;         /* of current, and of all users */
	struct generation *current; /* only the writer sets it; may be NULL */
};

struct content_rules *
content_rules_new(void)
{
	struct content_rules *shared = xcalloc(1, sizeof(*shared));

	mutex_init(&shared->mutex);
	return shared;
}

void
content_rules_free(struct content_rules **sharedp)
{
	struct content_rules *shared = *sharedp;

	if (shared == NULL)
		return;
	mutex_fini(&shared->mutex);
	free(shared->current);
	free(shared);
	*sharedp = NULL;
}

static struct generation *
acquire_current(struct content_rules *shared)
{
	struct generation *g;

	mutex_lock(&shared->mutex);
	if ((g = shared->current) != NULL)
		g->users++;
	mutex_unlock(&shared->mutex);
	return g;
}

static void
release_generation(struct content_rules *shared, struct generation *g)
{
	bool is_last;

	mutex_lock(&shared->mutex);
	is_last = g != NULL && --g->users == 0;
	mutex_unlock(&shared->mutex);
	if (is_last)
		free(g);
}

static bool
are_same_rules(const struct index_rules *a, const struct index_rules *b)
{
	size_t i;

	if (a->n != b->n || a->tag_rules.n != b->tag_rules.n)
		return false;
	for (i = 0; i < a->n; i++)
		if (a->rules[i].kind != b->rules[i].kind ||
		    a->rules[i].id != b->rules[i].id)
			return false;
	for (i = 0; i < a->tag_rules.n; i++)
		if (a->tag_rules.rules[i].digest !=
		    b->tag_rules.rules[i].digest)
			return false;
	return true;
}

uint64_t
content_rules_share(
    struct content_rules *shared, const struct index_rules *rules)
{
	struct generation *old = shared->current, *g;

	if (old != NULL && are_same_rules(&old->rules, rules))
		return old->number;
	g = xmalloc(sizeof(*g));
	g->number = old != NULL ? old->number + 1 : 1;
	g->users = 1;
	g->rules = *rules;
	mutex_lock(&shared->mutex);
	shared->current = g;
	mutex_unlock(&shared->mutex);
	release_generation(shared, old);
	return g->number;
}

/* The keys of one request, while they are being found. */
struct search {
	const struct generation *generation;
	struct buf *out; /* a struct content_keys for each event */
	struct buf text;
};

/* False: an error, or the buf would have more than max bytes. */
static bool
add_keys_by_rule(struct search *s, const struct index_rule *rule,
    const struct indexing_event *ie, size_t max)
{
	struct index_placing p = {
	    .text = &s->text, .tag_rules = &s->generation->rules.tag_rules};
	const enum err e = index_entry_find(NULL, rule, ie, &p);

	if (e != ERR_OK || buf_failed(&s->text))
		return e == ERR_NO_EVENT && !buf_failed(&s->text);
	do {
		if (s->out->n + sizeof(p.key) > max)
			return false;
		buf_add(s->out, &p.key, sizeof(p.key));
	} while (index_entry_next(rule, &p));
	return true;
}

/* False: the event is left to the writer. */
static bool
add_keys(struct search *s, struct slice stream, const struct new_event *ne,
    bool *needs_flag)
{
	const struct index_rules *all = &s->generation->rules;
	const size_t max = s->out->n + ne->record_len + SPARE_BYTES;
	struct event ev = {.number = 0};
	const struct indexing_event ie = {.stream = stream, .event = &ev};
	const struct tagged_event te = {.stream = stream, .event = &ev};
	size_t i;

	if (name_is_system(stream) ||
	    event_decode(&ev, slice(ne->record, ne->record_len)) != ERR_OK ||
	    slice_is(ev.type, LINK_TYPE) ||
	    tag_rules_check_count(&all->tag_rules, &te) != ERR_OK)
		return false;
	*needs_flag = index_entry_needs_flag(stream, &ev);
	ev.flags &= ~(unsigned int)EVENT_LINK_COUNTS;
	ev.flags |= *needs_flag ? EVENT_LINK_COUNTS : 0;
	for (i = 0; i < all->n; i++)
		if (index_is_of_content(all->rules[i].kind) &&
		    !add_keys_by_rule(s, &all->rules[i], &ie, max))
			return false;
	return true;
}

/* An event that is left to the writer gets the generation 0. */
static void
add_event(struct search *s, struct slice stream, const struct new_event *ne)
{
	const size_t at = s->out->n, keys_at = at + sizeof(struct content_keys);
	struct content_keys head = {.generation = 0};

	buf_add(s->out, &head, sizeof(head));
	if (add_keys(s, stream, ne, &head.needs_flag)) {
		head.generation = s->generation->number;
		head.n = (s->out->n - keys_at) / sizeof(struct index_key);
	}
	if (buf_failed(s->out))
		return;
	s->out->n = keys_at + head.n * sizeof(struct index_key);
	memcpy(s->out->p + at, &head, sizeof(head));
}

void
content_keys_find(
    struct content_rules *shared, const struct append *a, struct buf *out)
{
	struct generation *g = acquire_current(shared);
	struct search s = {.generation = g, .out = out};
	size_t i;

	if (g == NULL)
		return;
	for (; a != NULL; a = a->next)
		for (i = 0; i < a->n && !buf_failed(out); i++)
			add_event(&s, a->stream, &a->events[i]);
	release_generation(shared, g);
	buf_fini(&s.text);
	if (buf_failed(out))
		buf_reset(out);
}

void
content_keys_attach(struct append *a, struct slice found)
{
	const struct content_keys *next = (const void *)found.p;
	size_t i;

	for (; a != NULL && found.n > 0; a = a->next)
		for (i = 0; i < a->n; i++) {
			if (next->generation != 0)
				a->events[i].keys = next;
			next = (const void *)&next->keys[next->n];
		}
}

void
content_keys_detach(struct append *a)
{
	size_t i;

	for (; a != NULL; a = a->next)
		for (i = 0; i < a->n; i++)
			a->events[i].keys = NULL;
}
