#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "store/events/field_erasure.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/events/query.h"
#include "store/process/ipc/forward_fields.h"
#include "store/process/ipc/forward_msg.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"

#define MAX_TASKS 128 /* beside appends; more than a client may send */

static ProtobufCBinaryData
field_of_who(const struct identity *who, struct buf *storage)
{
	identity_encode(storage, who);
	return protobuf_bytes(buf_slice(storage));
}

static void
add_append(struct buf *b, const struct append *a, const struct identity *who)
{
	Pb__Forward__Append m = PB__FORWARD__APPEND__INIT, *list = &m;
	Pb__Forward piece = PB__FORWARD__INIT;
	struct buf identity = {0};
	size_t i;

	m.kind = a->kind;
	m.stream = protobuf_bytes(a->stream);
	m.expected = a->expected;
	m.who = field_of_who(who, &identity);
	m.deletion = field_of_id(&a->deletion);
	m.was_allowed = a->was_allowed;
	m.must_live = a->must_live;
	m.as_kurrentdb = a->as_kurrentdb;
	m.must_have_existed = a->must_have_existed;
	m.is_in_doubt = a->is_in_doubt;
	if (a->audit.n > 0)
		m.audit = protobuf_bytes(a->audit);
	m.records = calloc(a->n + 1, sizeof(*m.records));
	m.ranks = calloc(a->n + 1, sizeof(*m.ranks));
	if (m.records == NULL || m.ranks == NULL)
		buf_fail(b);
	else
		m.n_records = m.n_ranks = a->n;
	for (i = 0; i < m.n_records; i++) {
		m.records[i].data = a->events[i].record;
		m.records[i].len = a->events[i].record_len;
		m.ranks[i] = a->events[i].rank;
	}
	piece.appends = &list;
	piece.n_appends = 1;
	protobuf_add_bare(b, &piece.base);
	free(m.records);
	free(m.ranks);
	buf_fini_part(&identity, b);
}

static bool
has_settings(const struct task *t)
{
	return t->kind == TASK_CREATE || t->kind == TASK_CHANGE;
}

static void
add_task(struct buf *b, const struct task *t)
{
	Pb__Forward__Consumer consumer = PB__FORWARD__CONSUMER__INIT;
	Pb__Forward__Task m = PB__FORWARD__TASK__INIT, *list = &m;
	unsigned char profile[CONSUMER_PROFILE_SIZE];
	Pb__Forward piece = PB__FORWARD__INIT;
	struct settings_field settings;
	struct buf identity = {0};

	consumer.profile = field_of_profile(&t->consumer.profile, profile);
	consumer.buffer = t->consumer.buffer;
	consumer.slot = t->consumer.slot;
	consumer.created = t->consumer.created;
	consumer.changes = t->consumer.changes;
	consumer.sequence = t->consumer.sequence;
	consumer.received = t->consumer.received;
	consumer.acks = protobuf_bytes(t->consumer.acks);
	m.kind = t->kind;
	m.stream = protobuf_bytes(t->stream);
	m.name = protobuf_bytes(t->name);
	m.who = field_of_who(t->who, &identity);
	if (has_settings(t))
		m.settings = field_of_settings(&t->settings, &settings);
	m.named = t->named;
	m.removes_acl = t->removes_acl;
	m.has_progress = t->has_progress;
	m.max_messages = t->n;
	m.keeps_order = t->keeps_order;
	m.skip_from = t->skip_from;
	m.skip_to = t->skip_to;
	m.consumer = &consumer;
	m.action = t->action;
	m.ids = protobuf_bytes(slice(t->ids, t->nids * sizeof(*t->ids)));
	m.after_ms = t->after_ms;
	m.reason = protobuf_bytes(t->reason);
	m.to_kind = t->to.kind;
	m.to_value = t->to.value;
	m.stay = t->stay;
	m.parked = t->parked;
	piece.tasks = &list;
	piece.n_tasks = 1;
	protobuf_add_bare(b, &piece.base);
	buf_fini_part(&identity, b);
}

static void
add_erased(struct buf *b, const struct erasure_item *item)
{
	Pb__Forward__Erased m = PB__FORWARD__ERASED__INIT, *list = &m;
	Pb__Forward piece = PB__FORWARD__INIT;

	m.stream = protobuf_bytes(item->stream);
	m.number = item->number;
	m.fields = protobuf_bytes(item->fields);
	piece.erased = &list;
	piece.n_erased = 1;
	protobuf_add_bare(b, &piece.base);
}

void
forward_msg_encode(struct buf *b, const struct change *c)
{
	Pb__Forward__Condition condition = PB__FORWARD__CONDITION__INIT;
	Pb__Forward m = PB__FORWARD__INIT;
	const struct append *a;
	const struct task *t;
	size_t i;

	for (a = c->appends; a != NULL; a = a->next)
		add_append(b, a, a == c->appends ? a->who : NULL);
	for (t = c->tasks; t != NULL; t = t->next)
		add_task(b, t);
	for (i = 0; c->erasure != NULL && i < c->erasure->n; i++)
		add_erased(b, &c->erasure->items[i]);
	if (c->condition != NULL) {
		condition.query = protobuf_bytes(c->condition->query->json);
		condition.after = c->condition->after;
		m.condition = &condition;
	}
	m.kind = c->erasure != NULL ? PB__FORWARD__KIND__ERASURE
				    : PB__FORWARD__KIND__CHANGE;
	protobuf_add_bare(b, &m.base);
}

size_t
forward_msg_encode_batch(struct buf *b, struct append *const *all, size_t n)
{
	Pb__Forward m = PB__FORWARD__INIT;
	size_t i = 0;

	do
		add_append(b, all[i], all[i]->who);
	while (
	    ++i < n && i < FORWARD_BATCH_APPENDS && b->n < FORWARD_BATCH_BYTES);
	m.kind = PB__FORWARD__KIND__BATCH;
	protobuf_add_bare(b, &m.base);
	return i;
}

void
forward_msg_encode_query(struct buf *b, const struct status_query *q)
{
	Pb__Forward__Query query = PB__FORWARD__QUERY__INIT;
	Pb__Forward m = PB__FORWARD__INIT;
	struct buf identity = {0};

	query.stream = protobuf_bytes(q->stream);
	query.name = protobuf_bytes(q->name);
	query.who = field_of_who(q->who, &identity);
	query.messages = q->messages;
	query.messages_from = q->messages_from;
	query.wants_oldest = q->wants_oldest;
	m.query = &query;
	m.kind = PB__FORWARD__KIND__QUERY;
	protobuf_add_bare(b, &m.base);
	buf_fini_part(&identity, b);
}

/* Uninitialized.  NULL: memory is out, which the page remembers. */
static void *
new_array(struct forward_request *f, size_t n, size_t size)
{
	void *p;

	if (page_alloc(f->memory, n * size, &p) == ERR_OK)
		return p;
	page_note_failure(f->memory, ERR_NO_MEMORY);
	return NULL;
}

static bool
read_who(struct forward_request *f, const struct identity **who,
    ProtobufCBinaryData d)
{
	struct identity *id;

	if (identity_decode(&id, field_slice(d)) != ERR_OK)
		return false;
	*who = f->identities[f->nidentities++] = id;
	return true;
}

static bool
read_event(struct new_event *ne, ProtobufCBinaryData record, uint32_t rank)
{
	struct event ev;

	if (event_decode(&ev, field_slice(record)) != ERR_OK)
		return false;
	*ne = (struct new_event){ev.id, record.data, record.len, rank, NULL};
	return ev.type.n <= EVENT_MAX_TYPE;
}

static struct append *
read_append(struct forward_request *f, const Pb__Forward__Append *m)
{
	struct append *a = new_array(f, 1, sizeof(*a));
	const char *why;
	size_t i;

	if (a == NULL || m->base.n_unknown_fields > 0 ||
	    m->kind > APPEND_EMPTY || m->n_ranks != m->n_records ||
	    (m->kind == APPEND_EVENTS) != (m->n_records > 0))
		return NULL;
	*a = (struct append){.kind = (enum append_kind)m->kind,
	    .stream = field_slice(m->stream),
	    .expected = m->expected,
	    .events = new_array(f, m->n_records, sizeof(*a->events)),
	    .n = m->n_records,
	    .was_allowed = m->was_allowed,
	    .must_live = m->must_live,
	    .as_kurrentdb = m->as_kurrentdb,
	    .must_have_existed = m->must_have_existed,
	    .is_in_doubt = m->is_in_doubt,
	    .audit = field_slice(m->audit)};
	if (a->events == NULL || !name_check(a->stream, &why) ||
	    !field_read_id(&a->deletion, m->deletion) ||
	    !read_who(f, &a->who, m->who))
		return NULL;
	for (i = 0; i < a->n; i++)
		if (!read_event(&a->events[i], m->records[i], m->ranks[i]))
			return NULL;
	return a;
}

static bool
read_consumer(struct task_consumer *c, const Pb__Forward__Consumer *m)
{
	struct ack unused;
	struct slice acks;
	size_t n = 0;

	if (m == NULL || m->base.n_unknown_fields > 0 ||
	    m->buffer > CONSUMER_MAX_BUFFER || m->slot > CONSUMERS_MAX ||
	    m->created < 0 || m->changes < 0 || m->sequence < 0 ||
	    m->received < 0)
		return false;
	*c = (struct task_consumer){.buffer = m->buffer,
	    .slot = m->slot,
	    .created = m->created,
	    .changes = m->changes,
	    .sequence = m->sequence,
	    .received = m->received,
	    .acks = field_slice(m->acks)};
	for (acks = c->acks; n < TASK_MAX_ACKS && ack_next(&acks, &unused);)
		n++;
	return acks.n == 0 &&
	       consumer_profile_decode(&c->profile, field_slice(m->profile));
}

static bool
is_task_in_bounds(const Pb__Forward__Task *m)
{
	return m->kind <= TASK_RESTART && m->action <= ACK_PARK &&
	       m->to_kind <= REPOSITION_END && m->to_value >= 0 &&
	       m->max_messages <= TASK_MAX_MESSAGES && m->after_ms >= 0 &&
	       m->after_ms <= TASK_MAX_MS && m->stay >= 0 && m->parked >= 0 &&
	       m->skip_from >= 0 && m->skip_to >= 0 &&
	       m->ids.len % sizeof(struct guid) == 0 &&
	       m->ids.len / sizeof(struct guid) <= TASK_MAX_IDS &&
	       m->reason.len <= ACK_MAX_REASON;
}

static struct task *
read_task(struct forward_request *f, const Pb__Forward__Task *m)
{
	struct task *t = new_array(f, 1, sizeof(*t));

	if (t == NULL || m->base.n_unknown_fields > 0 || !is_task_in_bounds(m))
		return NULL;
	*t = (struct task){.kind = (enum task_kind)m->kind,
	    .stream = field_slice(m->stream),
	    .name = field_slice(m->name),
	    .named = m->named,
	    .removes_acl = m->removes_acl,
	    .has_progress = m->has_progress,
	    .n = (size_t)m->max_messages,
	    .keeps_order = m->keeps_order,
	    .skip_from = m->skip_from,
	    .skip_to = m->skip_to,
	    .action = (enum ack_action)m->action,
	    .ids = (const struct guid *)field_slice(m->ids).p,
	    .nids = m->ids.len / sizeof(struct guid),
	    .after_ms = m->after_ms,
	    .reason = field_slice(m->reason),
	    .to = {(enum reposition_kind)m->to_kind, m->to_value},
	    .stay = m->stay,
	    .parked = m->parked};
	if (!read_who(f, &t->who, m->who) ||
	    !read_consumer(&t->consumer, m->consumer) ||
	    (has_settings(t) &&
		!field_read_settings(&t->settings, m->settings)))
		return NULL;
	if (t->kind == TASK_FETCH)
		t->page = f->fetched = page_new();
	return t;
}

static bool
read_condition(struct change *c, const Pb__Forward__Condition *m)
{
	struct query *q;
	const char *why;

	if (m->base.n_unknown_fields > 0 || m->after < -1 ||
	    (q = query_parse(field_slice(m->query), &why)) == NULL)
		return false;
	c->condition = condition_new(q, m->after);
	return true;
}

/* Only events, conditions and acks can be one of several parts. */
static bool
read_change(struct forward_request *f, const Pb__Forward *m)
{
	const bool is_list =
	    m->n_appends + m->n_tasks != 1 || m->condition != NULL;
	struct append **append = &f->change.appends, *a;
	struct task **task = &f->change.tasks;
	size_t i;

	if ((is_list && m->n_appends == 0) || m->n_tasks > MAX_TASKS)
		return false;
	for (i = 0; i < m->n_appends; i++, append = &a->next) {
		if ((a = *append = read_append(f, m->appends[i])) == NULL ||
		    (i > 0 && a->who != NULL) ||
		    (is_list && a->kind != APPEND_EVENTS &&
			a->kind != APPEND_CONDITION))
			return false;
		a->who = f->change.appends->who;
	}
	for (i = 0; i < m->n_tasks; i++, task = &(*task)->next)
		if ((is_list && m->tasks[i]->kind != TASK_ACK) ||
		    (*task = read_task(f, m->tasks[i])) == NULL)
			return false;
	return m->condition == NULL || read_condition(&f->change, m->condition);
}

static bool
read_erasure(struct forward_request *f, const Pb__Forward *m)
{
	struct erasure *er = new_array(f, 1, sizeof(*er));
	struct erasure_item *item;
	const char *why;

	if (er == NULL || m->n_appends != 1 || m->n_erased > ERASURE_MAX_EVENTS)
		return false;
	for (er->n = 0; er->n < m->n_erased; er->n++) {
		item = &er->items[er->n];
		item->stream = field_slice(m->erased[er->n]->stream);
		item->number = m->erased[er->n]->number;
		item->fields = field_slice(m->erased[er->n]->fields);
		if (m->erased[er->n]->base.n_unknown_fields > 0 ||
		    !name_check(item->stream, &why) ||
		    !erasure_is_allowed(item->stream, item->number) ||
		    (item->fields.n > 0 && !field_list_is_whole(item->fields)))
			return false;
	}
	f->change.erasure = er;
	return read_change(f, m);
}

static bool
read_batch(struct forward_request *f, const Pb__Forward *m)
{
	size_t i, bytes = 0;

	f->batch = new_array(f, m->n_appends, sizeof(struct append *));
	if (f->batch == NULL || m->n_appends > FORWARD_BATCH_APPENDS)
		return false;
	for (i = 0; i < m->n_appends; i++) {
		if (bytes >= FORWARD_BATCH_BYTES ||
		    (f->batch[i] = read_append(f, m->appends[i])) == NULL)
			return false;
		bytes +=
		    protobuf_c_message_get_packed_size(&m->appends[i]->base);
	}
	f->nbatch = m->n_appends;
	return f->nbatch > 0;
}

static bool
read_query(struct forward_request *f, const Pb__Forward__Query *m)
{
	f->is_query = true;
	f->query = (struct status_query){.stream = field_slice(m->stream),
	    .name = field_slice(m->name),
	    .messages = m->messages,
	    .messages_from = m->messages_from,
	    .wants_oldest = m->wants_oldest,
	    .wants_live = true};
	return m->base.n_unknown_fields == 0 && m->messages >= 0 &&
	       m->messages <= STATUS_MAX_MESSAGES && m->messages_from >= 0 &&
	       read_who(f, &f->query.who, m->who);
}

static bool
read_request(struct forward_request *f, const Pb__Forward *m)
{
	const size_t parts = m->n_appends + m->n_tasks + m->n_erased +
			     (m->condition != NULL) + (m->query != NULL);

	f->identities = new_array(f, parts, sizeof(struct identity *));
	if (f->identities == NULL || m->base.n_unknown_fields > 0)
		return false;
	if (m->query != NULL)
		return m->kind == PB__FORWARD__KIND__QUERY && parts == 1 &&
		       read_query(f, m->query);
	if (m->kind == PB__FORWARD__KIND__BATCH)
		return parts == m->n_appends && read_batch(f, m);
	if (m->kind == PB__FORWARD__KIND__ERASURE)
		return parts == m->n_erased + 1 && read_erasure(f, m);
	return m->kind == PB__FORWARD__KIND__CHANGE && m->n_erased == 0 &&
	       read_change(f, m);
}

enum err
forward_msg_decode(struct forward_request **out, struct slice s)
{
	struct forward_request *f = *out = xcalloc(1, sizeof(*f));
	size_t max_bytes = FORWARD_MAX_UNPACKED(s.n);
	const Pb__Forward *m = NULL;
	bool is_read;

	f->memory = page_new();
	page_meter(f->memory, field_fits, &max_bytes);
	if (s.n <= FORWARD_MSG_MAX)
		m = protobuf_read(&pb__forward__descriptor, s, f->memory);
	is_read = m != NULL && read_request(f, m);
	page_meter(f->memory, NULL, NULL);
	if (is_read)
		return ERR_OK;
	f->change.appends = NULL;
	f->change.tasks = NULL;
	return field_error(f->memory);
}

void
forward_request_free(struct forward_request **fp)
{
	struct forward_request *f = *fp;

	while (f->nidentities > 0)
		identity_free(&f->identities[--f->nidentities]);
	condition_free(&f->change.condition);
	page_free(&f->fetched);
	page_free(&f->memory);
	free(f);
	*fp = NULL;
}
