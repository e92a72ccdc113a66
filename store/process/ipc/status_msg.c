#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/process/ipc/msg.h"
#include "store/process/ipc/status_msg.h"

#define QUERY_HEAD  2
#define ANSWER_HEAD 3
#define AT_OUTCOME  2

#define QUERY_NUMBERS    3
#define GROUP_NUMBERS    14
#define CONSUMER_NUMBERS 6
#define MESSAGE_NUMBERS  5

/* The live count is sent above out, in bits that older nodes discard. */
#define LIVE_SHIFT 32

#define LATEST_MS (INT64_C(1) << 47) /* a time that can still be printed */

void
status_msg_encode_query(struct buf *b, const struct status_query *q)
{
	const unsigned char head[QUERY_HEAD] = {MSG_VERSION, FORWARD_STATUS};
	const int64_t n[QUERY_NUMBERS] = {
	    q->messages, q->messages_from, q->wants_oldest};

	buf_add(b, head, sizeof(head));
	msg_add_varints(b, n, QUERY_NUMBERS);
	msg_add_part(b, q->stream);
	msg_add_part(b, q->name);
	msg_add_who(b, q->who);
}

enum err
status_msg_decode_query(
    struct status_query *q, struct identity **who, struct slice m)
{
	int64_t n[QUERY_NUMBERS];
	struct slice head;

	if (!msg_take(&m, QUERY_HEAD, &head) ||
	    !varint_take_numbers(&m, n, QUERY_NUMBERS) ||
	    n[0] > STATUS_MOST_MESSAGES || n[2] > 1 ||
	    !msg_take_part(&m, &q->stream) || !msg_take_part(&m, &q->name) ||
	    !msg_take_who(&m, who) || m.n > 0)
		return ERR_CORRUPT;
	q->messages = n[0];
	q->messages_from = n[1];
	q->wants_oldest = n[2] != 0;
	q->wants_live = true;
	q->who = *who;
	return ERR_OK;
}

void
status_msg_refuse(struct buf *b, enum err e)
{
	const unsigned char head[ANSWER_HEAD] = {
	    MSG_VERSION, FORWARD_STATUS, msg_outcome(e)};

	buf_reset(b);
	buf_add(b, head, sizeof(head));
}

void
status_msg_begin(void *b)
{
	status_msg_refuse(b, ERR_OK);
}

static void
add_consumer(struct buf *b, const struct status_consumer *c)
{
	const int64_t n[CONSUMER_NUMBERS] = {c->since, c->delivered, c->out,
	    c->free, c->recent.count, c->recent.ms};

	msg_add_varints(b, n, CONSUMER_NUMBERS);
	msg_add_profile(b, &c->profile);
}

static bool
take_consumer(struct slice *rest, struct status_consumer *c)
{
	int64_t n[CONSUMER_NUMBERS];

	if (!varint_take_numbers(rest, n, CONSUMER_NUMBERS))
		return false;
	*c = (struct status_consumer){.since = n[0],
	    .delivered = n[1],
	    .out = n[2],
	    .free = n[3],
	    .recent = {n[4], n[5]}};
	return c->since < LATEST_MS && msg_take_profile(rest, &c->profile);
}

static void
add_message(struct buf *b, const struct status_message *m)
{
	const int64_t n[MESSAGE_NUMBERS] = {
	    m->place, m->retries, m->since, m->number, m->has_holder};

	msg_add_varints(b, n, MESSAGE_NUMBERS);
	buf_add(b, m->id.b, sizeof(m->id.b));
	msg_add_part(b, m->stream);
	msg_add_part(b, m->type);
	msg_add_profile(b, &m->holder);
}

static bool
take_message(struct slice *rest, struct status_message *m)
{
	int64_t n[MESSAGE_NUMBERS];
	struct slice id;

	if (!varint_take_numbers(rest, n, MESSAGE_NUMBERS) ||
	    !msg_take(rest, sizeof(m->id.b), &id))
		return false;
	*m = (struct status_message){.place = n[0],
	    .retries = n[1],
	    .since = n[2],
	    .number = n[3],
	    .has_holder = n[4] != 0};
	memcpy(m->id.b, id.p, id.n);
	return m->since < LATEST_MS && msg_take_part(rest, &m->stream) &&
	       msg_take_part(rest, &m->type) &&
	       msg_take_profile(rest, &m->holder);
}

enum err
status_msg_add(void *b, const struct status *s)
{
	const int64_t n[GROUP_NUMBERS] = {s->processed + 1, s->known + 1,
	    (int64_t)s->behind, (int64_t)s->delivered, (int64_t)s->answered,
	    (int64_t)s->live << LIVE_SHIFT | s->out, s->waiting,
	    (int64_t)s->parked, s->recent.count, s->recent.ms, s->is_paused,
	    s->next_message, (int64_t)s->nconsumers, (int64_t)s->nmessages};
	size_t i;

	msg_add_part(b, s->stream);
	msg_add_part(b, s->name);
	msg_add_settings(b, s->settings);
	msg_add_varints(b, n, GROUP_NUMBERS);
	for (i = 0; i < s->nconsumers; i++)
		add_consumer(b, &s->consumers[i]);
	for (i = 0; i < s->nmessages; i++)
		add_message(b, &s->messages[i]);
	return ERR_OK;
}

static bool
take_counts(struct slice *rest, struct status *s)
{
	int64_t n[GROUP_NUMBERS];

	if (!varint_take_numbers(rest, n, GROUP_NUMBERS))
		return false;
	s->processed = n[0] - 1;
	s->known = n[1] - 1;
	s->behind = (uint64_t)n[2];
	s->delivered = (uint64_t)n[3];
	s->answered = (uint64_t)n[4];
	s->out = (uint32_t)n[5];
	s->live = (uint32_t)(n[5] >> LIVE_SHIFT);
	s->waiting = (uint32_t)n[6];
	s->parked = (uint64_t)n[7];
	s->recent = (struct rate_sample){n[8], n[9]};
	s->is_paused = n[10] != 0;
	s->next_message = n[11];
	s->nconsumers = (size_t)n[12];
	s->nmessages = (size_t)n[13];
	return n[12] <= ROSTER_MOST && n[13] <= STATUS_MOST_MESSAGES;
}

static bool
take_lists(struct slice *rest, struct status *s)
{
	size_t i;

	s->consumers = xcalloc(s->nconsumers + 1, sizeof(*s->consumers));
	s->messages = xcalloc(s->nmessages + 1, sizeof(*s->messages));
	for (i = 0; i < s->nconsumers; i++)
		if (!take_consumer(rest, &s->consumers[i]))
			return false;
	for (i = 0; i < s->nmessages; i++)
		if (!take_message(rest, &s->messages[i]))
			return false;
	return true;
}

static enum err
take_group(struct slice *rest, const struct status_query *q)
{
	struct subscription_settings settings;
	struct status s = {.settings = &settings};
	enum err e = ERR_CORRUPT;

	if (msg_take_part(rest, &s.stream) && msg_take_part(rest, &s.name) &&
	    msg_take_settings(rest, &settings) && take_counts(rest, &s) &&
	    take_lists(rest, &s))
		e = q->each(q->arg, &s);
	free(s.consumers);
	free(s.messages);
	return e;
}

enum err
status_msg_read(struct slice m, const struct status_query *q)
{
	enum err e;

	if (m.n < ANSWER_HEAD || !msg_is(m, FORWARD_STATUS) ||
	    !msg_read_outcome((unsigned char)m.p[AT_OUTCOME], &e))
		return msg_is(m, FORWARD_MSG) ? ERR_UNAVAILABLE : ERR_CORRUPT;
	q->begin(q->arg);
	for (m = slice_from(m, ANSWER_HEAD); e == ERR_OK && m.n > 0;)
		e = take_group(&m, q);
	return e;
}
