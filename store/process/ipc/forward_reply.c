#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "store/events/page.h"
#include "store/process/ipc/forward_fields.h"
#include "store/process/ipc/forward_reply.h"
#include "store/write/condition.h"

#define LATEST_MS (INT64_C(1) << 47) /* a time that can still be printed */

/* On the wire they count from 1: only add to the end. */
static const enum err outcomes[] = {ERR_OK, ERR_DENIED, ERR_WRONG_VERSION,
    ERR_DELETED, ERR_TOO_LARGE, ERR_INVALID, ERR_BUSY, ERR_UNAVAILABLE,
    ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO, ERR_CORRUPT, ERR_NOT_MASTER,
    ERR_NO_MASTER, ERR_NOT_ACKED, ERR_BEHIND, ERR_NO_EVENT, ERR_TAKEN,
    ERR_GROUP_FULL, ERR_GROUP_SETTINGS, ERR_TOO_COMPLEX, ERR_OFFLOADED,
    ERR_READ_ONLY};

/* Internal errors are ERR_IO to other nodes. */
static uint32_t
field_of_outcome(enum err e)
{
	uint32_t i;

	for (i = 0; i < ARRAY_SIZE(outcomes); i++)
		if (outcomes[i] == e)
			return i + 1;
	return field_of_outcome(ERR_IO);
}

static bool
read_outcome(enum err *e, uint32_t number)
{
	if (number == 0 || number > ARRAY_SIZE(outcomes))
		return false;
	*e = outcomes[number - 1];
	return true;
}

static void
add_append_result(struct buf *b, const struct append *a, enum err outcome)
{
	Pb__Forwarded__Append m = PB__FORWARDED__APPEND__INIT, *list = &m;
	Pb__Forwarded piece = PB__FORWARDED__INIT;

	m.outcome = field_of_outcome(outcome);
	m.was_allowed = a->was_allowed;
	m.was_there = a->was_there;
	m.finds_soft_deleted = a->finds_soft_deleted;
	m.known = (uint32_t)a->known;
	m.first = a->first;
	m.last = a->last;
	m.current = a->current;
	m.position = a->position;
	m.has_position = a->has_position;
	piece.appends = &list;
	piece.n_appends = 1;
	protobuf_add_bare(b, &piece.base);
}

static bool
read_append_result(struct append *a, const Pb__Forwarded__Append *m)
{
	a->was_allowed = a->was_allowed || m->was_allowed;
	a->was_there = m->was_there;
	a->finds_soft_deleted = m->finds_soft_deleted;
	a->known = m->known;
	a->first = m->first;
	a->last = m->last;
	a->current = m->current;
	a->position = m->position;
	a->has_position = m->has_position;
	return read_outcome(&a->outcome, m->outcome);
}

static void
add_task_result(struct buf *b, const struct task *t, enum err outcome)
{
	Pb__Forwarded__Task m = PB__FORWARDED__TASK__INIT, *list = &m;
	Pb__Forwarded piece = PB__FORWARDED__INIT;

	m.outcome = field_of_outcome(outcome);
	m.missing = field_of_id(&t->missing);
	m.has_more = t->has_more;
	m.is_repeat = t->is_repeat;
	m.wait_ms = t->wait_ms;
	m.parked = t->parked;
	m.acked = (int64_t)t->acked;
	m.slot = t->consumer.slot;
	m.created = t->consumer.created;
	m.changes = t->consumer.changes;
	m.state = t->consumer.state;
	m.in_flight = t->consumer.in_flight;
	m.wants_timings = t->consumer.wants_timings;
	piece.tasks = &list;
	piece.n_tasks = 1;
	protobuf_add_bare(b, &piece.base);
}

static bool
read_task_result(struct task *t, const Pb__Forwarded__Task *m)
{
	if (m->wait_ms < 0 || m->parked < 0 || m->acked < 0 || m->created < 0 ||
	    m->changes < 0 || m->slot > CONSUMERS_MAX ||
	    m->state > CONSUMER_DROPPED)
		return false;
	t->has_more = m->has_more;
	t->is_repeat = m->is_repeat;
	t->wait_ms = m->wait_ms;
	t->parked = m->parked;
	t->acked = (uint64_t)m->acked;
	t->consumer.slot = m->slot;
	t->consumer.created = m->created;
	t->consumer.changes = m->changes;
	t->consumer.state = (enum consumer_state)m->state;
	t->consumer.in_flight = m->in_flight;
	t->consumer.wants_timings = m->wants_timings;
	return read_outcome(&t->outcome, m->outcome) &&
	       field_read_id(&t->missing, m->missing);
}

static Pb__Forwarded__Condition *
field_of_condition(const struct condition *c, Pb__Forwarded__Condition *m)
{
	pb__forwarded__condition__init(m);
	m->outcome = field_of_outcome(c->outcome);
	if (c->outcome != ERR_WRONG_VERSION)
		return m;
	m->position = c->match.position;
	m->number = c->match.number;
	m->id = field_of_id(&c->match.id);
	m->stream = protobuf_bytes(slice(c->match.stream, c->match.stream_len));
	m->type = protobuf_bytes(slice(c->match.type, c->match.type_len));
	return m;
}

static bool
read_condition_result(struct condition *c, const Pb__Forwarded__Condition *m)
{
	struct condition_match *to = &c->match;

	if (m == NULL || !read_outcome(&c->outcome, m->outcome) ||
	    m->stream.len > sizeof(to->stream) ||
	    m->type.len > sizeof(to->type))
		return false;
	to->position = m->position;
	to->number = m->number;
	to->stream_len = m->stream.len;
	to->type_len = m->type.len;
	memcpy(to->stream, field_slice(m->stream).p, to->stream_len);
	memcpy(to->type, field_slice(m->type).p, to->type_len);
	return c->outcome != ERR_WRONG_VERSION || field_read_id(&to->id, m->id);
}

static Pb__Forwarded__Event *
field_of_event(const struct event *ev, Pb__Forwarded__Event *m)
{
	pb__forwarded__event__init(m);
	m->number = ev->number;
	m->position = ev->position;
	m->created = ev->created;
	m->id = field_of_id(&ev->id);
	m->flags = ev->flags;
	m->type = protobuf_bytes(ev->type);
	m->data = protobuf_bytes(ev->data);
	m->metadata = protobuf_bytes(ev->metadata);
	return m;
}

static bool
read_event(struct event *ev, const Pb__Forwarded__Event *m)
{
	if (m == NULL || m->position >= EVENT_POSITION_END ||
	    m->flags > UINT8_MAX || m->type.len > EVENT_MAX_TYPE)
		return false;
	*ev = (struct event){.number = m->number,
	    .position = m->position,
	    .created = m->created,
	    .flags = m->flags,
	    .type = field_slice(m->type),
	    .data = field_slice(m->data),
	    .metadata = field_slice(m->metadata)};
	return field_read_id(&ev->id, m->id);
}

static void
add_entry(struct buf *b, const struct entry *e)
{
	Pb__Forwarded__Entry m = PB__FORWARDED__ENTRY__INIT, *list = &m;
	Pb__Forwarded piece = PB__FORWARDED__INIT;
	Pb__Forwarded__Event event, target;

	m.ack_id = field_of_id(&e->answer);
	m.stream = protobuf_bytes(e->stream);
	m.event = field_of_event(&e->event, &event);
	m.retries = e->retries;
	m.order_key = e->order_key;
	m.link = e->link;
	if (e->link != LINK_NONE) {
		m.target_stream = protobuf_bytes(e->target_stream);
		m.target_number = e->target_number;
	}
	if (e->link == LINK_RESOLVED)
		m.target = field_of_event(&e->target, &target);
	piece.entries = &list;
	piece.n_entries = 1;
	protobuf_add_bare(b, &piece.base);
}

static bool
read_entry(struct page *pg, const Pb__Forwarded__Entry *m)
{
	struct entry *e;

	if (m->link > LINK_BROKEN || page_add(pg, &e) != ERR_OK)
		return false;
	e->stream = field_slice(m->stream);
	e->retries = m->retries;
	e->order_key = m->order_key;
	e->link = (enum link_state)m->link;
	e->target_stream = field_slice(m->target_stream);
	e->target_number = m->target_number;
	return field_read_id(&e->answer, m->ack_id) &&
	       read_event(&e->event, m->event) &&
	       (e->link != LINK_RESOLVED || read_event(&e->target, m->target));
}

/* NULL: the change fetches no messages. */
static struct page *
fetched_page(const struct change *c)
{
	return c->appends == NULL ? c->tasks->page : NULL;
}

/* The only part of a change has the outcome of the whole. */
void
forward_reply_encode(struct buf *b, const struct change *c, enum err e)
{
	const struct append *a = c->appends;
	const struct task *t = c->tasks;
	const bool is_list =
	    a != NULL && (a->next != NULL || t != NULL || c->condition != NULL);
	Pb__Forwarded m = PB__FORWARDED__INIT;
	Pb__Forwarded__Condition condition;
	struct page *pg = fetched_page(c);
	size_t i;

	for (; a != NULL; a = a->next)
		add_append_result(b, a, is_list ? a->outcome : e);
	for (; t != NULL; t = t->next)
		add_task_result(b, t, is_list ? t->outcome : e);
	for (i = 0; e == ERR_OK && pg != NULL && i < page_count(pg); i++)
		add_entry(b, page_entry(pg, i));
	if (c->condition != NULL)
		m.condition = field_of_condition(c->condition, &condition);
	m.outcome = field_of_outcome(e);
	protobuf_add_bare(b, &m.base);
}

static bool
read_results(const struct change *c, const Pb__Forwarded *m)
{
	struct page *pg = fetched_page(c);
	struct append *a = c->appends;
	struct task *t = c->tasks;
	size_t i;

	for (i = 0; i < m->n_appends; i++, a = a->next)
		if (a == NULL || !read_append_result(a, m->appends[i]))
			return false;
	for (i = 0; i < m->n_tasks; i++, t = t->next)
		if (t == NULL || !read_task_result(t, m->tasks[i]))
			return false;
	for (i = 0; i < m->n_entries; i++)
		if (pg == NULL || i == TASK_MAX_MESSAGES ||
		    !read_entry(pg, m->entries[i]))
			return false;
	return a == NULL && t == NULL &&
	       (c->condition == NULL ||
		   read_condition_result(c->condition, m->condition));
}

/* NULL: see field_error(). */
static const Pb__Forwarded *
unpack_reply(struct slice s, struct page *pg, enum err *outcome)
{
	const Pb__Forwarded *m =
	    protobuf_read(&pb__forwarded__descriptor, s, pg);

	return m != NULL && read_outcome(outcome, m->outcome) ? m : NULL;
}

enum err
forward_reply_decode(struct slice s, const struct change *c, enum err *outcome)
{
	struct page *pg = fetched_page(c), *own = NULL;
	const Pb__Forwarded *m;
	enum err e;

	if (pg == NULL)
		pg = own = page_new();
	page_reset(pg);
	if ((m = unpack_reply(s, pg, outcome)) == NULL)
		e = field_error(pg);
	else if (*outcome != ERR_OK && m->n_appends + m->n_tasks == 0)
		e = ERR_UNAVAILABLE;
	else
		e = read_results(c, m) ? ERR_OK : ERR_CORRUPT;
	page_free(&own);
	return e;
}

void
forward_reply_encode_batch(struct buf *b, struct append *const *all, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++)
		add_append_result(b, all[i], all[i]->outcome);
	forward_reply_end(b, ERR_OK);
}

enum err
forward_reply_decode_batch(struct slice s, struct append *const *all, size_t n)
{
	struct page *pg = page_new();
	const Pb__Forwarded *m;
	enum err e;
	size_t i;

	if ((m = unpack_reply(s, pg, &e)) == NULL)
		e = field_error(pg);
	else if (e != ERR_OK)
		e = ERR_UNAVAILABLE;
	for (i = 0; m != NULL && e == ERR_OK && i < n; i++)
		if (m->n_appends != n ||
		    !read_append_result(all[i], m->appends[i]))
			e = ERR_CORRUPT;
	page_free(&pg);
	return e;
}

/* Storage for an item of a group's lists. */
struct listed {
	Pb__Forwarded__Consumer consumer;
	Pb__Forwarded__InFlight message;
	unsigned char profile[CONSUMER_PROFILE_SIZE];
};

static Pb__Forwarded__Consumer *
field_of_consumer(const struct status_consumer *c, struct listed *storage)
{
	Pb__Forwarded__Consumer *m = &storage->consumer;

	pb__forwarded__consumer__init(m);
	m->profile = field_of_profile(&c->profile, storage->profile);
	m->since = c->since;
	m->delivered = c->delivered;
	m->in_flight = c->in_flight;
	m->free = c->free;
	m->recent_count = c->recent.count;
	m->recent_ms = c->recent.ms;
	return m;
}

static bool
read_consumer(struct status_consumer *c, const Pb__Forwarded__Consumer *m)
{
	*c = (struct status_consumer){.since = m->since,
	    .delivered = m->delivered,
	    .in_flight = m->in_flight,
	    .free = m->free,
	    .recent = {m->recent_count, m->recent_ms}};
	return m->since >= 0 && m->since < LATEST_MS && m->delivered >= 0 &&
	       m->in_flight >= 0 && m->free >= 0 && m->recent_count >= 0 &&
	       m->recent_ms >= 0 &&
	       consumer_profile_decode(&c->profile, field_slice(m->profile));
}

static Pb__Forwarded__InFlight *
field_of_in_flight(const struct status_message *s, struct listed *storage)
{
	Pb__Forwarded__InFlight *m = &storage->message;

	pb__forwarded__in_flight__init(m);
	m->place = s->place;
	m->retries = s->retries;
	m->since = s->since;
	m->id = field_of_id(&s->id);
	m->stream = protobuf_bytes(s->stream);
	m->type = protobuf_bytes(s->type);
	m->number = s->number;
	m->has_assignee = s->has_assignee;
	m->assignee = field_of_profile(&s->assignee, storage->profile);
	return m;
}

static bool
read_in_flight(struct status_message *s, const Pb__Forwarded__InFlight *m)
{
	*s = (struct status_message){.place = m->place,
	    .retries = m->retries,
	    .since = m->since,
	    .stream = field_slice(m->stream),
	    .type = field_slice(m->type),
	    .number = m->number,
	    .has_assignee = m->has_assignee};
	return m->since >= 0 && m->since < LATEST_MS && m->place >= 0 &&
	       m->retries >= 0 && m->number >= 0 &&
	       field_read_id(&s->id, m->id) &&
	       consumer_profile_decode(&s->assignee, field_slice(m->assignee));
}

void
forward_reply_begin(void *b)
{
	buf_reset(b);
}

enum err
forward_reply_add_group(void *b, const struct status *s)
{
	Pb__Forwarded__Group m = PB__FORWARDED__GROUP__INIT, *list = &m;
	Pb__Forwarded piece = PB__FORWARDED__INIT;
	struct settings_field settings;
	struct listed *storage, *next;
	size_t i;

	next = storage =
	    calloc(s->nconsumers + s->nmessages + 1, sizeof(*next));
	if (storage == NULL)
		return ERR_NO_MEMORY;
	m.stream = protobuf_bytes(s->stream);
	m.name = protobuf_bytes(s->name);
	m.settings = field_of_settings(s->settings, &settings);
	m.processed = s->processed;
	m.known = s->known;
	m.behind = s->behind;
	m.delivered = s->delivered;
	m.acked = s->acked;
	m.in_flight = s->in_flight;
	m.waiting = s->waiting;
	m.parked = s->parked;
	m.live = s->live;
	m.recent_count = s->recent.count;
	m.recent_ms = s->recent.ms;
	m.is_paused = s->is_paused;
	m.next_message = s->next_message;
	m.n_consumers = s->nconsumers;
	m.consumers = xcalloc(s->nconsumers + 1, sizeof(void *));
	for (i = 0; i < s->nconsumers; i++)
		m.consumers[i] = field_of_consumer(&s->consumers[i], next++);
	m.n_messages = s->nmessages;
	m.messages = xcalloc(s->nmessages + 1, sizeof(void *));
	for (i = 0; i < s->nmessages; i++)
		m.messages[i] = field_of_in_flight(&s->messages[i], next++);
	piece.groups = &list;
	piece.n_groups = 1;
	protobuf_add_bare(b, &piece.base);
	free(m.consumers);
	free(m.messages);
	free(storage);
	return ERR_OK;
}

void
forward_reply_end(struct buf *b, enum err e)
{
	Pb__Forwarded m = PB__FORWARDED__INIT;

	if (e != ERR_OK)
		buf_reset(b);
	m.outcome = field_of_outcome(e);
	protobuf_add_bare(b, &m.base);
}

static bool
is_group_in_bounds(const Pb__Forwarded__Group *m)
{
	return m->processed >= -1 && m->processed < INT64_MAX &&
	       m->known >= -1 && m->known < INT64_MAX &&
	       (m->behind | m->delivered | m->acked | m->parked) <= INT64_MAX &&
	       m->recent_count >= 0 && m->recent_ms >= 0 &&
	       m->next_message >= 0 && m->n_consumers <= CONSUMERS_MAX &&
	       m->n_messages <= STATUS_MAX_MESSAGES;
}

static bool
read_lists(struct status *s, const Pb__Forwarded__Group *m)
{
	size_t i;

	s->consumers = xcalloc(s->nconsumers + 1, sizeof(*s->consumers));
	s->messages = xcalloc(s->nmessages + 1, sizeof(*s->messages));
	for (i = 0; i < s->nconsumers; i++)
		if (!read_consumer(&s->consumers[i], m->consumers[i]))
			return false;
	for (i = 0; i < s->nmessages; i++)
		if (!read_in_flight(&s->messages[i], m->messages[i]))
			return false;
	return true;
}

static enum err
report_group(const struct status_query *q, const Pb__Forwarded__Group *m)
{
	struct group_settings settings;
	struct status s = {.stream = field_slice(m->stream),
	    .name = field_slice(m->name),
	    .settings = &settings,
	    .processed = m->processed,
	    .known = m->known,
	    .behind = m->behind,
	    .delivered = m->delivered,
	    .acked = m->acked,
	    .in_flight = m->in_flight,
	    .waiting = m->waiting,
	    .parked = m->parked,
	    .live = m->live,
	    .recent = {m->recent_count, m->recent_ms},
	    .is_paused = m->is_paused,
	    .nconsumers = m->n_consumers,
	    .nmessages = m->n_messages,
	    .next_message = m->next_message};
	enum err e = ERR_CORRUPT;

	if (is_group_in_bounds(m) &&
	    field_read_settings(&settings, m->settings) && read_lists(&s, m))
		e = q->each(q->arg, &s);
	free(s.consumers);
	free(s.messages);
	return e;
}

enum err
forward_reply_decode_groups(struct slice s, const struct status_query *q)
{
	size_t i, max_bytes = FORWARD_MAX_UNPACKED(s.n);
	struct page *pg = page_new();
	const Pb__Forwarded *m;
	enum err e;

	page_meter(pg, field_fits, &max_bytes);
	if ((m = unpack_reply(s, pg, &e)) == NULL)
		e = field_error(pg);
	q->begin(q->arg);
	for (i = 0; m != NULL && e == ERR_OK && i < m->n_groups; i++)
		e = report_group(q, m->groups[i]);
	page_free(&pg);
	return e;
}
