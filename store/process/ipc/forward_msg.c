#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/identity.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/events/query.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/msg.h"
#include "store/process/ipc/status_msg.h"
#include "store/process/ipc/task_msg.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"

#define HEAD_SIZE   40
#define AT_KIND     2
#define AT_FLAGS    3
#define AT_EVENTS   4
#define AT_EXPECTED 8
#define AT_DELETION 16
#define AT_NAME_LEN 32
#define AT_WHO_LEN  36
#define LENGTH      4
#define LEAST_EVENT (LENGTH + EVENT_LEAST_HEAD)

#define FLAG_ALLOWED   1u
#define FLAG_LIVE      2u
#define FLAG_KURRENTDB 4u
#define FLAG_EXISTED   8u
#define FLAG_DOUBT     16u
#define FLAGS          (2 * FLAG_DOUBT - 1)

/* Of an answer, beside FLAG_ALLOWED. */
#define FLAG_POSITION 2u
#define FLAG_THERE    4u
#define FLAG_DELETED  8u

#define LIST_HEAD        2
#define LIST_ANSWER_HEAD 3

#define ANSWER_SIZE 40
#define AT_OUTCOME  2
#define AT_KNOWN    4
#define AT_FIRST    8
#define AT_CURRENT  16
#define AT_POSITION 24
#define AT_LAST     32

/* An append of a request, or a task, with what it has. */
struct part {
	struct part *next;
	struct append append;
	struct task *task; /* NULL: it is an append */
	struct identity *who;
	struct new_event *events; /* their records lie in the message */
};

static void
encode_event(struct buf *b, const struct new_event *ne)
{
	msg_add_part(b, slice(ne->record, ne->record_len));
	if (!buf_failed(b))
		be_put48(
		    (unsigned char *)b->p + b->n - ne->record_len, ne->rank);
}

static void
encode_append(
    struct buf *b, const struct append *a, const struct identity *asks)
{
	unsigned char head[HEAD_SIZE] = {MSG_VERSION, FORWARD_MSG};
	struct buf who = {0};
	size_t i;

	identity_encode(&who, asks);
	head[AT_KIND] = (unsigned char)a->kind;
	head[AT_FLAGS] =
	    (unsigned char)((a->was_allowed ? FLAG_ALLOWED : 0) |
			    (a->must_live ? FLAG_LIVE : 0) |
			    (a->as_kurrentdb ? FLAG_KURRENTDB : 0) |
			    (a->must_have_existed ? FLAG_EXISTED : 0) |
			    (a->is_in_doubt ? FLAG_DOUBT : 0));
	be_put32(head + AT_EVENTS, (uint32_t)a->n);
	be_put64(head + AT_EXPECTED, (uint64_t)a->expected);
	memcpy(head + AT_DELETION, a->deletion.b, sizeof(a->deletion.b));
	be_put32(head + AT_NAME_LEN, (uint32_t)a->stream.n);
	be_put32(head + AT_WHO_LEN, (uint32_t)who.n);
	buf_add(b, head, sizeof(head));
	buf_add_slice(b, a->stream);
	buf_add(b, who.p, who.n);
	for (i = 0; i < a->n; i++)
		encode_event(b, &a->events[i]);
	buf_fini_part(&who, b);
}

/* Leave room for the length of a list's item.  Returns where that begins. */
static size_t
begin_item(struct buf *b)
{
	const unsigned char later[LENGTH] = {0};

	buf_add(b, later, sizeof(later));
	return b->n;
}

static void
end_item(struct buf *b, size_t begin)
{
	if (!buf_failed(b))
		be_put32((unsigned char *)b->p + begin - LENGTH,
		    (uint32_t)(b->n - begin));
}

static void
encode_condition(struct buf *b, const struct condition *c)
{
	const unsigned char head[] = {MSG_VERSION, FORWARD_CONDITION};

	buf_add(b, head, sizeof(head));
	msg_add_number(b, (uint64_t)c->after);
	buf_add_slice(b, c->query->json);
}

static void
encode_list(struct buf *b, const struct change *c)
{
	const unsigned char head[LIST_HEAD] = {MSG_VERSION, FORWARD_LIST};
	const struct append *a;
	const struct task *t;
	size_t begin;

	buf_add(b, head, sizeof(head));
	for (a = c->appends; a != NULL; a = a->next) {
		begin = begin_item(b);
		encode_append(b, a, a == c->appends ? a->who : NULL);
		end_item(b, begin);
	}
	for (t = c->tasks; t != NULL; t = t->next) {
		begin = begin_item(b);
		task_msg_encode(b, t);
		end_item(b, begin);
	}
	if (c->condition != NULL) {
		begin = begin_item(b);
		encode_condition(b, c->condition);
		end_item(b, begin);
	}
}

static void
encode_erasure(struct buf *b, const struct change *c)
{
	const unsigned char head[LIST_HEAD] = {MSG_VERSION, FORWARD_ERASURE};
	size_t i, begin;

	buf_add(b, head, sizeof(head));
	begin = begin_item(b);
	encode_append(b, c->appends, c->appends->who);
	end_item(b, begin);
	for (i = 0; i < c->erasure->n; i++) {
		msg_add_part(b, c->erasure->items[i].stream);
		msg_add_number(b, (uint64_t)c->erasure->items[i].number);
	}
}

/* The kind of a change's answer and, but for an erasure, of its message. */
static unsigned char
kind_of(const struct change *c)
{
	if (c->appends == NULL)
		return c->tasks == NULL ? FORWARD_MSG : FORWARD_TASK;
	if (c->appends->next != NULL || c->tasks != NULL)
		return FORWARD_LIST;
	return c->condition != NULL ? FORWARD_LIST : FORWARD_MSG;
}

void
forward_msg_encode(struct buf *b, const struct change *c)
{
	unsigned char kind = kind_of(c);

	if (c->erasure != NULL)
		encode_erasure(b, c);
	else if (kind == FORWARD_LIST)
		encode_list(b, c);
	else if (kind == FORWARD_TASK)
		task_msg_encode(b, c->tasks);
	else
		encode_append(b, c->appends, c->appends->who);
}

size_t
forward_msg_encode_batch(struct buf *b, struct append *const *all, size_t n)
{
	const unsigned char head[LIST_HEAD] = {MSG_VERSION, FORWARD_BATCH};
	size_t i = 0, begin;

	buf_add(b, head, sizeof(head));
	do {
		begin = begin_item(b);
		encode_append(b, all[i], all[i]->who);
		end_item(b, begin);
	} while (
	    ++i < n && i < FORWARD_BATCH_APPENDS && b->n < FORWARD_BATCH_BYTES);
	return i;
}

static struct part *
add_part(struct forward_request *f)
{
	struct part *p = xcalloc(1, sizeof(*p));

	p->next = f->parts;
	f->parts = p;
	return p;
}

/* A deletion has no events, nor has a condition. */
static bool
read_head(struct append *a, const unsigned char *head)
{
	if (head[0] != MSG_VERSION || head[1] != FORWARD_MSG ||
	    head[AT_KIND] > APPEND_EMPTY || head[AT_FLAGS] > FLAGS)
		return false;
	a->kind = (enum append_kind)head[AT_KIND];
	a->n = be_get32(head + AT_EVENTS);
	a->expected = (int64_t)be_get64(head + AT_EXPECTED);
	a->was_allowed = (head[AT_FLAGS] & FLAG_ALLOWED) != 0;
	a->must_live = (head[AT_FLAGS] & FLAG_LIVE) != 0;
	a->as_kurrentdb = (head[AT_FLAGS] & FLAG_KURRENTDB) != 0;
	a->must_have_existed = (head[AT_FLAGS] & FLAG_EXISTED) != 0;
	a->is_in_doubt = (head[AT_FLAGS] & FLAG_DOUBT) != 0;
	memcpy(a->deletion.b, head + AT_DELETION, sizeof(a->deletion.b));
	return (a->kind == APPEND_EVENTS) == (a->n > 0);
}

/* Take all that stands before the events. */
static bool
take_head(struct part *p, struct slice *rest)
{
	struct append *a = &p->append;
	struct slice head, who;
	const unsigned char *raw;
	const char *why;

	if (!msg_read(rest, HEAD_SIZE, &head))
		return false;
	raw = (const unsigned char *)head.p;
	return read_head(a, raw) &&
	       msg_read(rest, be_get32(raw + AT_NAME_LEN), &a->stream) &&
	       name_check(a->stream, &why) &&
	       msg_read(rest, be_get32(raw + AT_WHO_LEN), &who) &&
	       who.n <= IDENTITY_MAX_SIZE &&
	       identity_decode(&p->who, who) == ERR_OK;
}

/* The writer puts position and time into the record, so it is the copy's. */
static bool
take_event(struct forward_request *f, struct slice *rest, struct new_event *ne)
{
	struct slice record;
	struct event ev;

	if (!msg_read_part(rest, &record) ||
	    event_decode(&ev, record) != ERR_OK || ev.type.n > EVENT_MAX_TYPE ||
	    ev.position > UINT32_MAX)
		return false;
	*ne = (struct new_event){.id = ev.id,
	    .record = (unsigned char *)f->bytes + (record.p - f->bytes),
	    .record_len = record.n,
	    .rank = (uint32_t)ev.position};
	return true;
}

static enum err
decode_append(struct forward_request *f, struct slice rest, struct append **out)
{
	struct part *p = add_part(f);
	struct append *a = *out = &p->append;
	size_t i;

	if (!take_head(p, &rest) || a->n > rest.n / LEAST_EVENT)
		return ERR_CORRUPT;
	a->who = p->who;
	if (a->n > 0 && (p->events = calloc(a->n, sizeof(*p->events))) == NULL)
		return ERR_NO_MEMORY;
	a->events = p->events;
	for (i = 0; i < a->n; i++)
		if (!take_event(f, &rest, &a->events[i]))
			return ERR_CORRUPT;
	return rest.n == 0 ? ERR_OK : ERR_CORRUPT;
}

static enum err
decode_task(struct forward_request *f, struct slice m, struct task **out)
{
	struct part *p = add_part(f);

	p->task = *out = xcalloc(1, sizeof(*p->task));
	return task_msg_decode(p->task, &p->who, m);
}

/* Whether a list can have these appends; all get the identity of the first. */
static bool
share_identity(struct append *first)
{
	struct append *a;

	for (a = first; a != NULL; a = a->next) {
		if (a->kind != APPEND_EVENTS && a->kind != APPEND_CONDITION)
			return false;
		if (a != first && a->who != NULL)
			return false;
		a->who = first->who;
	}
	return first != NULL;
}

/* The caller frees it.  NULL: the message is malformed. */
static struct condition *
decode_condition(struct slice m)
{
	struct slice unused;
	struct query *q;
	const char *why;
	int64_t after;

	if (!msg_read(&m, LIST_HEAD, &unused) || !msg_read_number(&m, &after) ||
	    after < -1 || (q = query_parse(m, &why)) == NULL)
		return NULL;
	return condition_new(q, after);
}

static enum err
decode_list(struct forward_request *f, struct slice list)
{
	struct append **append = &f->change.appends;
	struct task **task = &f->change.tasks;
	struct slice m;
	enum err e = ERR_OK;

	while (e == ERR_OK && list.n > 0) {
		if (!msg_read_part(&list, &m))
			return ERR_CORRUPT;
		if (msg_is(m, FORWARD_CONDITION)) {
			f->change.condition = decode_condition(m);
			if (f->change.condition == NULL || list.n > 0)
				return ERR_CORRUPT;
		} else if (msg_is(m, FORWARD_TASK)) {
			e = decode_task(f, m, task);
			if (e == ERR_OK && (*task)->kind != TASK_ACK)
				return ERR_CORRUPT;
			task = &(*task)->next;
		} else {
			if (f->change.tasks != NULL)
				return ERR_CORRUPT;
			e = decode_append(f, m, append);
			append = &(*append)->next;
		}
	}
	if (e == ERR_OK && (!share_identity(f->change.appends) ||
			       kind_of(&f->change) != FORWARD_LIST))
		return ERR_CORRUPT;
	return e;
}

static enum err
decode_batch(struct forward_request *f, struct slice whole)
{
	struct slice rest = slice_from(whole, LIST_HEAD), m;
	size_t n = 0;
	enum err e;

	f->batch = xcalloc(FORWARD_BATCH_APPENDS, sizeof(struct append *));
	do {
		if (n == FORWARD_BATCH_APPENDS ||
		    whole.n - rest.n >= FORWARD_BATCH_BYTES ||
		    !msg_read_part(&rest, &m))
			return ERR_CORRUPT;
		if ((e = decode_append(f, m, &f->batch[n++])) != ERR_OK)
			return e;
	} while (rest.n > 0);
	f->nbatch = n;
	return ERR_OK;
}

static enum err
decode_erasure(struct forward_request *f, struct slice rest)
{
	struct erasure *er = f->erasure = xcalloc(1, sizeof(*er));
	struct erasure_item item;
	struct slice append;
	const char *why;

	f->change.erasure = er;
	if (!msg_read_part(&rest, &append))
		return ERR_CORRUPT;
	while (rest.n > 0) {
		if (er->n == ERASURE_MAX_EVENTS ||
		    !msg_read_part(&rest, &item.stream) ||
		    !msg_read_number(&rest, &item.number) ||
		    !name_check(item.stream, &why) ||
		    !erasure_is_allowed(&item))
			return ERR_CORRUPT;
		er->items[er->n++] = item;
	}
	return decode_append(f, append, &f->change.appends);
}

static enum err
decode_request(struct forward_request *f, struct slice m)
{
	struct part *p;

	if (msg_is(m, FORWARD_STATUS)) {
		f->is_query = true;
		p = add_part(f);
		return status_msg_decode_query(&f->query, &p->who, m);
	}
	if (msg_is(m, FORWARD_TASK))
		return decode_task(f, m, &f->change.tasks);
	if (msg_is(m, FORWARD_LIST))
		return decode_list(f, slice_from(m, LIST_HEAD));
	if (msg_is(m, FORWARD_BATCH))
		return decode_batch(f, m);
	if (msg_is(m, FORWARD_ERASURE))
		return decode_erasure(f, slice_from(m, LIST_HEAD));
	return decode_append(f, m, &f->change.appends);
}

enum err
forward_msg_decode(struct forward_request **out, struct slice m)
{
	struct forward_request *f = *out = xcalloc(1, sizeof(*f));
	enum err e = ERR_CORRUPT;

	if (m.n > 0 && m.n <= FORWARD_MSG_MAX) {
		if ((f->bytes = malloc(m.n)) == NULL)
			return ERR_NO_MEMORY;
		memcpy(f->bytes, m.p, m.n);
		e = decode_request(f, slice(f->bytes, m.n));
	}
	if (e != ERR_OK && !msg_is(m, FORWARD_TASK)) {
		condition_free(&f->change.condition);
		f->change = (struct change){.appends = NULL};
	}
	return e;
}

void
forward_request_free(struct forward_request **fp)
{
	struct forward_request *f = *fp;
	struct part *p;

	while ((p = f->parts) != NULL) {
		f->parts = p->next;
		identity_free(&p->who);
		if (p->task != NULL)
			page_free(&p->task->page);
		free(p->task);
		free(p->events);
		free(p);
	}
	condition_free(&f->change.condition);
	free(f->erasure);
	free(f->batch);
	free(f->bytes);
	free(f);
	*fp = NULL;
}

static void
encode_append_answer(struct buf *b, const struct append *a, enum err e)
{
	unsigned char raw[ANSWER_SIZE] = {
	    MSG_VERSION, FORWARD_MSG, msg_outcome(e)};

	raw[AT_FLAGS] =
	    (unsigned char)((a->was_allowed ? FLAG_ALLOWED : 0) |
			    (a->has_position ? FLAG_POSITION : 0) |
			    (a->was_there ? FLAG_THERE : 0) |
			    (a->finds_soft_deleted ? FLAG_DELETED : 0));
	be_put32(raw + AT_KNOWN, (uint32_t)a->known);
	be_put64(raw + AT_FIRST, (uint64_t)a->first);
	be_put64(raw + AT_CURRENT, (uint64_t)a->current);
	be_put64(raw + AT_POSITION, a->position);
	be_put64(raw + AT_LAST, (uint64_t)a->last);
	buf_add(b, raw, sizeof(raw));
}

/* Of an answer for messages, beside appends. */
static void
encode_missing(struct buf *b, const struct task *t)
{
	unsigned char raw[ANSWER_SIZE] = {
	    MSG_VERSION, FORWARD_MSG, msg_outcome(t->outcome)};

	memcpy(raw + AT_FIRST, t->missing.b, sizeof(t->missing.b));
	buf_add(b, raw, sizeof(raw));
}

static void
encode_condition_answer(struct buf *b, const struct condition *c)
{
	const struct condition_match *m = &c->match;

	buf_add_char(b, (char)msg_outcome(c->outcome));
	if (c->outcome != ERR_WRONG_VERSION)
		return;
	msg_add_number(b, m->position);
	msg_add_number(b, (uint64_t)m->number);
	buf_add(b, m->id.b, sizeof(m->id.b));
	msg_add_part(b, slice(m->stream, m->stream_len));
	msg_add_part(b, slice(m->type, m->type_len));
}

void
forward_msg_encode_answer(struct buf *b, const struct change *c, enum err e)
{
	const unsigned char head[LIST_ANSWER_HEAD] = {
	    MSG_VERSION, FORWARD_LIST, msg_outcome(e)};
	const struct append none = {.kind = APPEND_EVENTS}, *a = c->appends;
	const struct task *t = c->tasks;
	unsigned char kind = kind_of(c);

	if (kind == FORWARD_TASK) {
		task_msg_encode_reply(b, t, e);
		return;
	}
	if (kind == FORWARD_MSG) {
		encode_append_answer(b, a != NULL ? a : &none, e);
		return;
	}
	buf_add(b, head, sizeof(head));
	for (; a != NULL; a = a->next)
		encode_append_answer(b, a, a->outcome);
	for (; t != NULL; t = t->next)
		encode_missing(b, t);
	if (c->condition != NULL)
		encode_condition_answer(b, c->condition);
}

/* Take the answer to one append, or to a task beside appends. */
static const unsigned char *
take_answer(struct slice *rest, enum err *outcome)
{
	struct slice raw;

	if (!msg_read(rest, ANSWER_SIZE, &raw) || !msg_is(raw, FORWARD_MSG) ||
	    !msg_read_outcome((unsigned char)raw.p[AT_OUTCOME], outcome))
		return NULL;
	return (const unsigned char *)raw.p;
}

static bool
take_append_answer(struct slice *rest, struct append *a)
{
	const unsigned char *raw = take_answer(rest, &a->outcome);

	if (raw == NULL)
		return false;
	if ((raw[AT_FLAGS] & FLAG_ALLOWED) != 0)
		a->was_allowed = true;
	a->has_position = (raw[AT_FLAGS] & FLAG_POSITION) != 0;
	a->was_there = (raw[AT_FLAGS] & FLAG_THERE) != 0;
	a->finds_soft_deleted = (raw[AT_FLAGS] & FLAG_DELETED) != 0;
	a->known = be_get32(raw + AT_KNOWN);
	a->first = (int64_t)be_get64(raw + AT_FIRST);
	a->current = (int64_t)be_get64(raw + AT_CURRENT);
	a->position = be_get64(raw + AT_POSITION);
	a->last = (int64_t)be_get64(raw + AT_LAST);
	return true;
}

static bool
take_condition_answer(struct slice *rest, struct condition *c)
{
	struct condition_match *m = &c->match;
	struct slice outcome, id, stream, type;
	int64_t position;

	if (!msg_read(rest, 1, &outcome) ||
	    !msg_read_outcome((unsigned char)outcome.p[0], &c->outcome))
		return false;
	if (c->outcome != ERR_WRONG_VERSION)
		return true;
	if (!msg_read_number(rest, &position) ||
	    !msg_read_number(rest, &m->number) ||
	    !msg_read(rest, sizeof(m->id.b), &id) ||
	    !msg_read_part(rest, &stream) || stream.n > sizeof(m->stream) ||
	    !msg_read_part(rest, &type) || type.n > sizeof(m->type))
		return false;
	m->position = (uint64_t)position;
	memcpy(m->id.b, id.p, id.n);
	memcpy(m->stream, stream.p, m->stream_len = stream.n);
	memcpy(m->type, type.p, m->type_len = type.n);
	return true;
}

static bool
take_answers(struct slice rest, const struct change *c)
{
	const unsigned char *raw;
	struct append *a;
	struct task *t;

	for (a = c->appends; a != NULL; a = a->next)
		if (!take_append_answer(&rest, a))
			return false;
	for (t = c->tasks; t != NULL; t = t->next) {
		if ((raw = take_answer(&rest, &t->outcome)) == NULL)
			return false;
		memcpy(t->missing.b, raw + AT_FIRST, sizeof(t->missing.b));
	}
	if (c->condition != NULL && !take_condition_answer(&rest, c->condition))
		return false;
	return rest.n == 0;
}

enum err
forward_msg_decode_answer(struct slice m, const struct change *c, enum err *e)
{
	unsigned char kind = kind_of(c);

	if (kind != FORWARD_MSG && msg_is(m, FORWARD_MSG))
		return ERR_UNAVAILABLE;
	if (m.n < LIST_ANSWER_HEAD || !msg_is(m, kind) ||
	    !msg_read_outcome((unsigned char)m.p[AT_OUTCOME], e))
		return ERR_CORRUPT;
	if (kind == FORWARD_TASK)
		return task_msg_decode_reply(m, c->tasks);
	if (kind == FORWARD_LIST)
		m = slice_from(m, LIST_ANSWER_HEAD);
	return take_answers(m, c) ? ERR_OK : ERR_CORRUPT;
}

void
forward_msg_encode_outcomes(struct buf *b, struct append *const *all, size_t n)
{
	const unsigned char head[LIST_HEAD] = {MSG_VERSION, FORWARD_BATCH};
	size_t i;

	buf_add(b, head, sizeof(head));
	for (i = 0; i < n; i++)
		encode_append_answer(b, all[i], all[i]->outcome);
}

enum err
forward_msg_decode_outcomes(struct slice m, struct append *const *all, size_t n)
{
	size_t i;

	if (!msg_is(m, FORWARD_BATCH))
		return msg_is(m, FORWARD_MSG) ? ERR_UNAVAILABLE : ERR_CORRUPT;
	m = slice_from(m, LIST_HEAD);
	for (i = 0; i < n; i++)
		if (!take_append_answer(&m, all[i]))
			return ERR_CORRUPT;
	return m.n == 0 ? ERR_OK : ERR_CORRUPT;
}
