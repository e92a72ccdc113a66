#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/process/ipc/msg.h"
#include "store/process/ipc/status_msg.h"

#define QUERY_HEAD 2
#define REPLY_HEAD 3
#define AT_OUTCOME 2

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

	if (!msg_read(&m, QUERY_HEAD, &head) ||
	    !varint_take_numbers(&m, n, QUERY_NUMBERS) ||
	    n[0] > STATUS_MAX_MESSAGES || n[2] > 1 ||
	    !msg_read_part(&m, &q->stream) || !msg_read_part(&m, &q->name) ||
	    !msg_read_who(&m, who) || m.n > 0)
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
	const unsigned char head[REPLY_HEAD] = {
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
	const int64_t n[CONSUMER_NUMBERS] = {c->since, c->delivered,
	    c->in_flight, c->free, c->recent.count, c->recent.ms};

	msg_add_varints(b, n, CONSUMER_NUMBERS);
	msg_add_profile(b, &c->profile);
}

static bool
read_consumer(struct slice *rest, struct status_consumer *c)
{
	int64_t n[CONSUMER_NUMBERS];

	if (!varint_take_numbers(rest, n, CONSUMER_NUMBERS))
		return false;
	*c = (struct status_consumer){.since = n[0],
	    .delivered = n[1],
	    .in_flight = n[2],
	    .free = n[3],
	    .recent = {n[4], n[5]}};
	return c->since < LATEST_MS && msg_read_profile(rest, &c->profile);
}

static void
add_message(struct buf *b, const struct status_message *m)
{
	const int64_t n[MESSAGE_NUMBERS] = {
	    m->place, m->retries, m->since, m->number, m->has_assignee};

	msg_add_varints(b, n, MESSAGE_NUMBERS);
	buf_add(b, m->id.b, sizeof(m->id.b));
	msg_add_part(b, m->stream);
	msg_add_part(b, m->type);
	msg_add_profile(b, &m->assignee);
}

static bool
read_message(struct slice *rest, struct status_message *m)
{
	int64_t n[MESSAGE_NUMBERS];
	struct slice id;

	if (!varint_take_numbers(rest, n, MESSAGE_NUMBERS) ||
	    !msg_read(rest, sizeof(m->id.b), &id))
		return false;
	*m = (struct status_message){.place = n[0],
	    .retries = n[1],
	    .since = n[2],
	    .number = n[3],
	    .has_assignee = n[4] != 0};
	memcpy(m->id.b, id.p, id.n);
	return m->since < LATEST_MS && msg_read_part(rest, &m->stream) &&
	       msg_read_part(rest, &m->type) &&
	       msg_read_profile(rest, &m->assignee);
}

enum err
status_msg_add(void *b, const struct status *s)
{
	const int64_t n[GROUP_NUMBERS] = {s->processed + 1, s->known + 1,
	    (int64_t)s->behind, (int64_t)s->delivered, (int64_t)s->acked,
	    (int64_t)s->live << LIVE_SHIFT | s->in_flight, s->waiting,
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
read_counts(struct slice *rest, struct status *s)
{
	int64_t n[GROUP_NUMBERS];

	if (!varint_take_numbers(rest, n, GROUP_NUMBERS))
		return false;
	s->processed = n[0] - 1;
	s->known = n[1] - 1;
	s->behind = (uint64_t)n[2];
	s->delivered = (uint64_t)n[3];
	s->acked = (uint64_t)n[4];
	s->in_flight = (uint32_t)n[5];
	s->live = (uint32_t)(n[5] >> LIVE_SHIFT);
	s->waiting = (uint32_t)n[6];
	s->parked = (uint64_t)n[7];
	s->recent = (struct rate_sample){n[8], n[9]};
	s->is_paused = n[10] != 0;
	s->next_message = n[11];
	s->nconsumers = (size_t)n[12];
	s->nmessages = (size_t)n[13];
	return n[12] <= CONSUMERS_MAX && n[13] <= STATUS_MAX_MESSAGES;
}

static bool
read_lists(struct slice *rest, struct status *s)
{
	size_t i;

	s->consumers = xcalloc(s->nconsumers + 1, sizeof(*s->consumers));
	s->messages = xcalloc(s->nmessages + 1, sizeof(*s->messages));
	for (i = 0; i < s->nconsumers; i++)
		if (!read_consumer(rest, &s->consumers[i]))
			return false;
	for (i = 0; i < s->nmessages; i++)
		if (!read_message(rest, &s->messages[i]))
			return false;
	return true;
}

static enum err
read_group(struct slice *rest, const struct status_query *q)
{
	struct group_settings settings;
	struct status s = {.settings = &settings};
	enum err e = ERR_CORRUPT;

	if (msg_read_part(rest, &s.stream) && msg_read_part(rest, &s.name) &&
	    msg_read_settings(rest, &settings) && read_counts(rest, &s) &&
	    read_lists(rest, &s))
		e = q->each(q->arg, &s);
	free(s.consumers);
	free(s.messages);
	return e;
}

enum err
status_msg_read(struct slice m, const struct status_query *q)
{
	enum err e;

	if (m.n < REPLY_HEAD || !msg_is(m, FORWARD_STATUS) ||
	    !msg_read_outcome((unsigned char)m.p[AT_OUTCOME], &e))
		return msg_is(m, FORWARD_MSG) ? ERR_UNAVAILABLE : ERR_CORRUPT;
	q->begin(q->arg);
	for (m = slice_from(m, REPLY_HEAD); e == ERR_OK && m.n > 0;)
		e = read_group(&m, q);
	return e;
}
