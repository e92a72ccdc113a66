#include "config.h"

#include "store/base/be.h"
#include "store/events/page.h"
#include "store/node/msg.h"
#include "store/node/task_msg.h"

#define HEAD_SIZE 24
#define AT_KIND   2
#define AT_ANSWER 3
#define AT_COUNT  4
#define AT_AFTER  8
#define AT_PARKED 16

#define ANSWER_SIZE 28
#define AT_OUTCOME  2
#define AT_GOES_ON  3
#define AT_NEXT     4
#define AT_REST     12
#define AT_ACKED    20

/* Of a TASK_TAKE, in the place of parked: its mark, and below that due. */
#define DUE_BITS     48
#define DUE_FOR_EVER ((UINT64_C(1) << DUE_BITS) - 1)

/* Above what kind of link a message is, for who wants it. */
#define RETRIES      4
#define MOST_RETRIES 63

#define STATUS_HEAD        2
#define STATUS_ANSWER_HEAD 3
#define STATUS_NUMBERS     9

/* All of it, or up to a number. */
static bool
empties_parked(const struct task *t)
{
	return t->kind == TASK_REPLAY || t->kind == TASK_DISCARD;
}

/* How many places, and where they end. */
static void
add_passed(unsigned char *head, const struct task *t)
{
	int64_t n = t->passed_to - t->passed_from;

	if (n > TASK_MOST_MS)
		n = TASK_MOST_MS;
	be_put64(head + AT_AFTER, (uint64_t)n);
	be_put64(head + AT_PARKED, (uint64_t)(t->passed_from + n));
}

void
task_msg_encode(struct buf *b, const struct task *t)
{
	unsigned char head[HEAD_SIZE] = {MSG_VERSION, FORWARD_TASK},
		      settings[SUBSCRIPTION_SETTINGS_SIZE];
	bool has_settings = t->kind == TASK_MAKE || t->kind == TASK_CHANGE;
	size_t n = 0;

	head[AT_KIND] = (unsigned char)t->kind;
	head[AT_ANSWER] = (unsigned char)t->answer;
	if (t->kind == TASK_CHANGE)
		head[AT_ANSWER] = t->removes_acl;
	if (t->kind == TASK_TAKE)
		head[AT_ANSWER] = t->wants_more;
	be_put32(head + AT_COUNT, (uint32_t)t->n);
	be_put64(head + AT_AFTER,
	    (uint64_t)(empties_parked(t) ? t->stay : t->after_ms));
	be_put64(head + AT_PARKED, (uint64_t)t->parked);
	if (t->kind == TASK_TAKE)
		add_passed(head, t);
	if (t->kind == TASK_ANSWER && t->answer == TASK_LEAVE)
		be_put64(head + AT_PARKED, (uint64_t)t->due);
	buf_add(b, head, sizeof(head));
	msg_add_part(b, t->stream);
	msg_add_part(b, t->name);
	msg_add_who(b, t->who);
	if (has_settings)
		n = subscription_settings_encode(settings, &t->settings);
	msg_add_part(b, slice(settings, n));
	msg_add_part(b, slice(t->ids, t->nids * sizeof(*t->ids)));
}

/* What may stand for an answer: see task_msg.h. */
static int
greatest_answer(int kind)
{
	return kind == TASK_TAKE || kind == TASK_CHANGE ? 1 : (int)TASK_LEAVE;
}

static bool
take_head(struct task *t, struct slice *rest)
{
	const unsigned char *p;
	struct slice head;

	if (!msg_take(rest, HEAD_SIZE, &head))
		return false;
	p = (const unsigned char *)head.p;
	if (p[AT_KIND] > TASK_DISCARD_ONE ||
	    p[AT_ANSWER] > greatest_answer(p[AT_KIND]))
		return false;
	t->kind = (enum task_kind)p[AT_KIND];
	if (t->kind == TASK_CHANGE)
		t->removes_acl = p[AT_ANSWER] == 1;
	else
		t->answer = (enum task_answer)p[AT_ANSWER];
	t->n = be_get32(p + AT_COUNT);
	t->after_ms = (int64_t)be_get64(p + AT_AFTER);
	if (empties_parked(t))
		t->stay = t->after_ms;
	t->parked = (int64_t)be_get64(p + AT_PARKED);
	t->due = t->parked;
	if (t->n > TASK_MOST_MESSAGES || t->after_ms < 0 ||
	    t->after_ms > TASK_MOST_MS || t->parked < 0)
		return false;
	if (t->kind != TASK_TAKE)
		return true;
	t->wants_more = p[AT_ANSWER] == 1;
	t->passed_to = t->parked;
	t->passed_from = t->parked - t->after_ms;
	return t->passed_from >= 0;
}

static bool
take_settings(struct task *t, struct slice *rest)
{
	struct slice raw;

	if (!msg_take_part(rest, &raw))
		return false;
	if (t->kind != TASK_MAKE && t->kind != TASK_CHANGE)
		return raw.n == 0;
	return subscription_settings_decode(&t->settings, raw) == ERR_OK &&
	       subscription_settings_fit(&t->settings);
}

static bool
take_ids(struct task *t, struct slice *rest)
{
	struct slice raw;

	if (!msg_take_part(rest, &raw) || raw.n % sizeof(*t->ids) != 0 ||
	    raw.n / sizeof(*t->ids) > TASK_MOST_IDS)
		return false;
	t->ids = (const struct guid *)raw.p;
	t->nids = raw.n / sizeof(*t->ids);
	return true;
}

enum err
task_msg_decode(struct task *t, struct identity **who, struct slice m)
{
	if (!take_head(t, &m) || !msg_take_part(&m, &t->stream) ||
	    !msg_take_part(&m, &t->name) || !msg_take_who(&m, who) ||
	    !take_settings(t, &m) || !take_ids(t, &m) || m.n > 0)
		return ERR_CORRUPT;
	t->who = *who;
	if (t->kind == TASK_TAKE)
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
 * The id that answers for it 16, the event, its stream, what kind of link it is
 * 1; of a link also its target's stream and number 8, and the target if it was
 * found.
 */
static void
add_message(struct buf *b, const struct entry *e, bool with_retries)
{
	unsigned char link = (unsigned char)e->link;

	if (with_retries)
		link |= (unsigned char)(RETRIES * (e->retries < MOST_RETRIES
							  ? e->retries
							  : MOST_RETRIES));

	buf_add(b, e->answer.b, sizeof(e->answer.b));
	add_event(b, &e->event);
	msg_add_part(b, e->stream);
	buf_add(b, &link, 1);
	if (e->link == LINK_NONE)
		return;
	msg_add_part(b, e->target_stream);
	msg_add_number(b, (uint64_t)e->target_number);
	if (e->link == LINK_RESOLVED)
		add_event(b, &e->target);
}

void
task_msg_encode_answer(struct buf *b, const struct task *t, enum err e)
{
	unsigned char head[ANSWER_SIZE] = {MSG_VERSION, FORWARD_TASK};
	size_t i;

	head[AT_OUTCOME] = msg_outcome(e);
	head[AT_GOES_ON] = t->goes_on;
	be_put64(head + AT_NEXT, (uint64_t)t->next_ms);
	be_put64(head + AT_REST, (uint64_t)t->parked);
	if (t->wants_more)
		be_put64(head + AT_REST, (uint64_t)t->mark << DUE_BITS |
					     ((uint64_t)t->due & DUE_FOR_EVER));
	be_put64(head + AT_ACKED, t->acked);
	buf_add(b, head, sizeof(head));
	for (i = 0; e == ERR_OK && t->page != NULL && i < page_count(t->page);
	     i++)
		add_message(b, page_entry(t->page, i), t->wants_more);
}

static bool
take_event(struct slice *rest, struct event *ev)
{
	struct slice record;
	int64_t number;

	if (!msg_take_number(rest, &number) || !msg_take_part(rest, &record) ||
	    event_decode(ev, record) != ERR_OK)
		return false;
	ev->number = number;
	return true;
}

static bool
take_message(struct slice *rest, struct entry *e)
{
	struct slice id, link;

	if (!msg_take(rest, sizeof(e->answer.b), &id) ||
	    !take_event(rest, &e->event) || !msg_take_part(rest, &e->stream) ||
	    !msg_take(rest, 1, &link) ||
	    (unsigned char)link.p[0] % RETRIES > LINK_BROKEN)
		return false;
	memcpy(e->answer.b, id.p, id.n);
	e->retries = (unsigned char)link.p[0] / RETRIES;
	e->link = (enum link_state)((unsigned char)link.p[0] % RETRIES);
	if (e->link == LINK_NONE)
		return true;
	return msg_take_part(rest, &e->target_stream) &&
	       msg_take_number(rest, &e->target_number) &&
	       (e->link != LINK_RESOLVED || take_event(rest, &e->target));
}

static enum err
take_messages(struct page *pg, struct slice raw)
{
	struct entry *entry;
	struct slice rest;
	enum err e;

	page_reset(pg);
	if ((e = page_copy(pg, raw, &rest)) != ERR_OK)
		return e;
	while (rest.n > 0) {
		if (page_count(pg) == TASK_MOST_MESSAGES)
			return ERR_CORRUPT;
		if ((e = page_add(pg, &entry)) != ERR_OK)
			return e;
		if (!take_message(&rest, entry))
			return ERR_CORRUPT;
	}
	return ERR_OK;
}

static void
read_due(struct task *t, uint64_t raw)
{
	t->mark = (uint16_t)(raw >> DUE_BITS);
	t->due = (int64_t)(raw & DUE_FOR_EVER);
	if (t->due == (int64_t)DUE_FOR_EVER)
		t->due = INT64_MAX;
}

enum err
task_msg_decode_answer(struct slice m, struct task *t)
{
	const unsigned char *p = (const unsigned char *)m.p;

	if (m.n < ANSWER_SIZE || !msg_read_outcome(p[AT_OUTCOME], &t->outcome))
		return ERR_CORRUPT;
	t->goes_on = p[AT_GOES_ON] != 0;
	t->next_ms = (int64_t)be_get64(p + AT_NEXT);
	t->parked = (int64_t)be_get64(p + AT_REST);
	if (t->wants_more)
		read_due(t, (uint64_t)t->parked);
	t->acked = be_get64(p + AT_ACKED);
	if (t->page == NULL)
		return m.n == ANSWER_SIZE ? ERR_OK : ERR_CORRUPT;
	return take_messages(t->page, slice_from(m, ANSWER_SIZE));
}

void
task_msg_encode_query(struct buf *b, const struct status_query *q)
{
	const unsigned char head[STATUS_HEAD] = {MSG_VERSION, FORWARD_STATUS};

	buf_add(b, head, sizeof(head));
	msg_add_part(b, q->stream);
	msg_add_part(b, q->name);
	msg_add_who(b, q->who);
}

enum err
task_msg_decode_query(
    struct status_query *q, struct identity **who, struct slice m)
{
	struct slice head;

	if (!msg_take(&m, STATUS_HEAD, &head) ||
	    !msg_take_part(&m, &q->stream) || !msg_take_part(&m, &q->name) ||
	    !msg_take_who(&m, who) || m.n > 0)
		return ERR_CORRUPT;
	q->who = *who;
	return ERR_OK;
}

void
task_msg_refuse_status(struct buf *b, enum err e)
{
	const unsigned char head[STATUS_ANSWER_HEAD] = {
	    MSG_VERSION, FORWARD_STATUS, msg_outcome(e)};

	buf_reset(b);
	buf_add(b, head, sizeof(head));
}

void
task_msg_begin_status(void *b)
{
	task_msg_refuse_status(b, ERR_OK);
}

enum err
task_msg_add_status(void *b, const struct status *s)
{
	const uint64_t numbers[] = {(uint64_t)s->processed, (uint64_t)s->known,
	    s->behind, s->delivered, s->answered, s->out, s->waiting, s->parked,
	    (uint64_t)s->age_ms};
	unsigned char settings[SUBSCRIPTION_SETTINGS_SIZE];
	size_t i, n = subscription_settings_encode(settings, s->settings);

	msg_add_part(b, s->stream);
	msg_add_part(b, s->name);
	msg_add_part(b, slice(settings, n));
	for (i = 0; i < STATUS_NUMBERS; i++)
		msg_add_number(b, numbers[i]);
	return ERR_OK;
}

static bool
take_status(struct slice *rest, struct status *s,
    struct subscription_settings *settings)
{
	int64_t n[STATUS_NUMBERS];
	struct slice raw;
	size_t i;

	if (!msg_take_part(rest, &s->stream) ||
	    !msg_take_part(rest, &s->name) || !msg_take_part(rest, &raw) ||
	    subscription_settings_decode(settings, raw) != ERR_OK ||
	    !subscription_settings_fit(settings))
		return false;
	for (i = 0; i < STATUS_NUMBERS; i++)
		if (!msg_take_number(rest, &n[i]) ||
		    (n[i] < 0 && i > 1 && i + 1 < STATUS_NUMBERS))
			return false;
	s->processed = n[0];
	s->known = n[1];
	s->behind = (uint64_t)n[2];
	s->delivered = (uint64_t)n[3];
	s->answered = (uint64_t)n[4];
	s->out = (uint32_t)n[5];
	s->waiting = (uint32_t)n[6];
	s->parked = (uint64_t)n[7];
	s->age_ms = n[8];
	return true;
}

enum err
task_msg_read_status(struct slice m, const struct status_query *q)
{
	struct subscription_settings settings;
	struct status s = {.settings = &settings};
	enum err e;

	if (m.n < STATUS_ANSWER_HEAD || !msg_is(m, FORWARD_STATUS) ||
	    !msg_read_outcome((unsigned char)m.p[AT_OUTCOME], &e))
		return msg_is(m, FORWARD_MSG) ? ERR_UNAVAILABLE : ERR_CORRUPT;
	q->begin(q->arg);
	for (m = slice_from(m, STATUS_ANSWER_HEAD); e == ERR_OK && m.n > 0;) {
		if (!take_status(&m, &s, &settings))
			return ERR_CORRUPT;
		e = q->each(q->arg, &s);
	}
	return e;
}
