#include "config.h"

#include "store/events/page.h"
#include "store/process/ipc/msg.h"
#include "store/process/ipc/task_msg.h"

#define REQUEST_HEAD 2
#define REPLY_HEAD   3
#define AT_OUTCOME   2

/* The numbers of a request, and the greatest that each may be. */
enum {
	KIND,
	COUNT,
	ACTION,
	AFTER,
	STAY,
	PARKED,
	SKIP_FROM,
	SKIP_TO,
	NAMED,
	REMOVES_ACL,
	HAS_PROGRESS,
	KEEPS_ORDER,
	TO_KIND,
	TO_VALUE,
	BUFFER,
	SLOT,
	CREATED,
	CHANGES,
	SEQUENCE,
	RECEIVED,
	REQUEST_NUMBERS
};

/* 0: any. */
static const int64_t max[REQUEST_NUMBERS] = {[KIND] = TASK_RESTART,
    [COUNT] = TASK_MAX_MESSAGES,
    [ACTION] = ACK_PARK,
    [AFTER] = TASK_MAX_MS,
    [NAMED] = UINT32_MAX,
    [REMOVES_ACL] = 1,
    [HAS_PROGRESS] = 1,
    [KEEPS_ORDER] = 1,
    [TO_KIND] = REPOSITION_END,
    [BUFFER] = CONSUMER_MAX_BUFFER,
    [SLOT] = CONSUMERS_MAX};

#define REPLY_NUMBERS 10

static bool
has_settings(const struct task *t)
{
	return t->kind == TASK_CREATE || t->kind == TASK_CHANGE;
}

void
task_msg_encode(struct buf *b, const struct task *t)
{
	const unsigned char head[REQUEST_HEAD] = {MSG_VERSION, FORWARD_TASK};
	const struct task_consumer *c = &t->consumer;
	const int64_t n[REQUEST_NUMBERS] = {t->kind, (int64_t)t->n, t->action,
	    t->after_ms, t->stay, t->parked, t->skip_from, t->skip_to, t->named,
	    t->removes_acl, t->has_progress, t->keeps_order, t->to.kind,
	    t->to.value, c->buffer, c->slot, c->created, c->changes,
	    c->sequence, c->received};

	buf_add(b, head, sizeof(head));
	msg_add_varints(b, n, REQUEST_NUMBERS);
	msg_add_part(b, t->stream);
	msg_add_part(b, t->name);
	msg_add_who(b, t->who);
	msg_add_part(b, slice(t->ids, t->nids * sizeof(*t->ids)));
	msg_add_part(b, t->reason);
	msg_add_profile(b, &c->profile);
	msg_add_part(b, c->acks);
	if (has_settings(t))
		msg_add_settings(b, &t->settings);
}

static bool
read_head(struct task *t, struct slice *rest)
{
	int64_t n[REQUEST_NUMBERS];
	struct slice head;
	size_t i;

	if (!msg_read(rest, REQUEST_HEAD, &head) ||
	    !varint_take_numbers(rest, n, REQUEST_NUMBERS))
		return false;
	for (i = 0; i < REQUEST_NUMBERS; i++)
		if (max[i] > 0 && n[i] > max[i])
			return false;
	*t = (struct task){.kind = (enum task_kind)n[KIND],
	    .n = (size_t)n[COUNT],
	    .action = (enum ack_action)n[ACTION],
	    .after_ms = n[AFTER],
	    .stay = n[STAY],
	    .parked = n[PARKED],
	    .skip_from = n[SKIP_FROM],
	    .skip_to = n[SKIP_TO],
	    .named = (unsigned int)n[NAMED],
	    .removes_acl = n[REMOVES_ACL] != 0,
	    .has_progress = n[HAS_PROGRESS] != 0,
	    .keeps_order = n[KEEPS_ORDER] != 0,
	    .to = {(enum reposition_kind)n[TO_KIND], n[TO_VALUE]},
	    .consumer = {.buffer = (uint32_t)n[BUFFER],
		.slot = (uint32_t)n[SLOT],
		.created = n[CREATED],
		.changes = n[CHANGES],
		.sequence = n[SEQUENCE],
		.received = n[RECEIVED]}};
	return true;
}

static bool
read_consumer(struct task_consumer *c, struct slice *rest)
{
	struct ack unused;
	struct slice list;
	size_t n = 0;

	if (!msg_read_profile(rest, &c->profile) ||
	    !msg_read_part(rest, &c->acks))
		return false;
	for (list = c->acks; n < TASK_MAX_ACKS && ack_next(&list, &unused);)
		n++;
	return list.n == 0;
}

static bool
read_ids(struct task *t, struct slice *rest)
{
	struct slice raw;

	if (!msg_read_part(rest, &raw) || raw.n % sizeof(*t->ids) != 0 ||
	    raw.n / sizeof(*t->ids) > TASK_MAX_IDS)
		return false;
	t->ids = (const struct guid *)raw.p;
	t->nids = raw.n / sizeof(*t->ids);
	return true;
}

enum err
task_msg_decode(struct task *t, struct identity **who, struct slice m)
{
	if (!read_head(t, &m) || !msg_read_part(&m, &t->stream) ||
	    !msg_read_part(&m, &t->name) || !msg_read_who(&m, who) ||
	    !read_ids(t, &m) || !msg_read_part(&m, &t->reason) ||
	    t->reason.n > ACK_MAX_REASON || !read_consumer(&t->consumer, &m) ||
	    (has_settings(t) && !msg_read_settings(&m, &t->settings)) ||
	    m.n > 0)
		return ERR_CORRUPT;
	t->who = *who;
	if (t->kind == TASK_FETCH)
		t->page = page_new();
	return ERR_OK;
}

/* Its number 8, and its record. */
static void
add_event(struct buf *b, const struct event *ev)
{
	struct new_event ne;

	msg_add_number(b, (uint64_t)ev->number);
	if (new_event_init(&ne, ev) != ERR_OK) {
		buf_fail(b);
		return;
	}
	new_event_place(&ne, ev->position, ev->created);
	msg_add_part(b, slice(ne.record, ne.record_len));
	new_event_fini(&ne);
}

/*
 * Its ack id 16, the event, its stream, its retries 8, its order key 8, what
 * kind of link it is 1; of a link also its target's stream and number 8, and
 * the target if it was found.
 */
static void
add_message(struct buf *b, const struct entry *e)
{
	unsigned char link = (unsigned char)e->link;

	buf_add(b, e->answer.b, sizeof(e->answer.b));
	add_event(b, &e->event);
	msg_add_part(b, e->stream);
	msg_add_number(b, e->retries);
	msg_add_number(b, e->order_key);
	buf_add(b, &link, 1);
	if (e->link == LINK_NONE)
		return;
	msg_add_part(b, e->target_stream);
	msg_add_number(b, (uint64_t)e->target_number);
	if (e->link == LINK_RESOLVED)
		add_event(b, &e->target);
}

void
task_msg_encode_reply(struct buf *b, const struct task *t, enum err e)
{
	const unsigned char head[REPLY_HEAD] = {
	    MSG_VERSION, FORWARD_TASK, msg_outcome(e)};
	const struct task_consumer *c = &t->consumer;
	const int64_t n[REPLY_NUMBERS] = {t->has_more, t->wait_ms, t->parked,
	    (int64_t)t->acked, c->slot, c->created, c->changes, c->state,
	    c->in_flight, c->wants_timings};
	size_t i;

	buf_add(b, head, sizeof(head));
	msg_add_varints(b, n, REPLY_NUMBERS);
	for (i = 0; e == ERR_OK && t->page != NULL && i < page_count(t->page);
	     i++)
		add_message(b, page_entry(t->page, i));
}

static bool
read_event(struct slice *rest, struct event *ev)
{
	struct slice record;
	int64_t number;

	if (!msg_read_number(rest, &number) || !msg_read_part(rest, &record) ||
	    event_decode(ev, record) != ERR_OK)
		return false;
	ev->number = number;
	return true;
}

static bool
read_message(struct slice *rest, struct entry *e)
{
	struct slice id, link;
	int64_t retries, key;

	if (!msg_read(rest, sizeof(e->answer.b), &id) ||
	    !read_event(rest, &e->event) || !msg_read_part(rest, &e->stream) ||
	    !msg_read_number(rest, &retries) || !msg_read_number(rest, &key) ||
	    !msg_read(rest, 1, &link) || (unsigned char)link.p[0] > LINK_BROKEN)
		return false;
	memcpy(e->answer.b, id.p, id.n);
	e->retries = (uint32_t)retries;
	e->order_key = (uint64_t)key;
	e->link = (enum link_state)link.p[0];
	if (e->link == LINK_NONE)
		return true;
	return msg_read_part(rest, &e->target_stream) &&
	       msg_read_number(rest, &e->target_number) &&
	       (e->link != LINK_RESOLVED || read_event(rest, &e->target));
}

static enum err
read_messages(struct page *pg, struct slice raw)
{
	struct entry *entry;
	struct slice rest;
	enum err e;

	page_reset(pg);
	if ((e = page_copy(pg, raw, &rest)) != ERR_OK)
		return e;
	while (rest.n > 0) {
		if (page_count(pg) == TASK_MAX_MESSAGES)
			return ERR_CORRUPT;
		if ((e = page_add(pg, &entry)) != ERR_OK)
			return e;
		if (!read_message(&rest, entry))
			return ERR_CORRUPT;
	}
	return ERR_OK;
}

static bool
read_results(struct task *t, struct slice *rest)
{
	struct task_consumer *c = &t->consumer;
	int64_t n[REPLY_NUMBERS];

	if (!varint_take_numbers(rest, n, REPLY_NUMBERS) || n[0] > 1 ||
	    n[4] > CONSUMERS_MAX || n[7] > CONSUMER_DROPPED ||
	    n[8] > UINT32_MAX || n[9] > 1)
		return false;
	t->has_more = n[0] != 0;
	t->wait_ms = n[1];
	t->parked = n[2];
	t->acked = (uint64_t)n[3];
	c->slot = (uint32_t)n[4];
	c->created = n[5];
	c->changes = n[6];
	c->state = (enum consumer_state)n[7];
	c->in_flight = (uint32_t)n[8];
	c->wants_timings = n[9] != 0;
	return true;
}

enum err
task_msg_decode_reply(struct slice m, struct task *t)
{
	struct slice head;

	if (!msg_read(&m, REPLY_HEAD, &head) ||
	    !msg_read_outcome((unsigned char)head.p[AT_OUTCOME], &t->outcome) ||
	    !read_results(t, &m))
		return ERR_CORRUPT;
	if (t->page == NULL)
		return m.n == 0 ? ERR_OK : ERR_CORRUPT;
	return read_messages(t->page, m);
}
