#include "config.h"

#include "store/events/query.h"
#include "store/node/condition_msg.h"
#include "store/node/msg.h"
#include "store/streams/condition.h"

static const unsigned char head[] = {MSG_VERSION, FORWARD_CONDITION};

void
condition_msg_encode(struct buf *b, const struct condition *c)
{
	buf_add(b, head, sizeof(head));
	msg_add_number(b, (uint64_t)c->after);
	buf_add_slice(b, c->query->json);
}

struct condition *
condition_msg_decode(struct slice m)
{
	struct slice unused;
	struct query *q;
	const char *why;
	int64_t after;

	if (!msg_take(&m, sizeof(head), &unused) ||
	    !msg_take_number(&m, &after) || after < -1 ||
	    (q = query_parse(m, &why)) == NULL)
		return NULL;
	return condition_new(q, after);
}

void
condition_msg_encode_answer(struct buf *b, const struct condition *c)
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

bool
condition_msg_take_answer(struct slice *rest, struct condition *c)
{
	struct condition_match *m = &c->match;
	struct slice outcome, id, stream, type;
	int64_t position;

	if (!msg_take(rest, 1, &outcome) ||
	    !msg_read_outcome((unsigned char)outcome.p[0], &c->outcome))
		return false;
	if (c->outcome != ERR_WRONG_VERSION)
		return true;
	if (!msg_take_number(rest, &position) ||
	    !msg_take_number(rest, &m->number) ||
	    !msg_take(rest, sizeof(m->id.b), &id) ||
	    !msg_take_part(rest, &stream) || stream.n > sizeof(m->stream) ||
	    !msg_take_part(rest, &type) || type.n > sizeof(m->type))
		return false;
	m->position = (uint64_t)position;
	memcpy(m->id.b, id.p, id.n);
	memcpy(m->stream, stream.p, m->stream_len = stream.n);
	memcpy(m->type, type.p, m->type_len = type.n);
	return true;
}
