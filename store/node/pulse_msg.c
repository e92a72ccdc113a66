#include "config.h"

#include <assert.h>
#include <string.h>

#include "store/base/be.h"
#include "store/node/pulse_msg.h"

#define HEAD_SIZE   22
#define AT_ROLE     2
#define AT_FLAGS    3
#define AT_GEN      4
#define AT_POSITION 8
#define AT_LOG_FILE 16
#define AT_LENGTH   20

#define SAYS_YES   1 /* follows, or is_acked */
#define WANTS_WORD 2

/* Of version 2, after the sender's address. */
#define MORE_SIZE 9
#define AT_LEASE  0
#define AT_BOUND  4
#define AT_STATE  8

#define IS_ABLE      1
#define HAS_LIFELINE 2

#define ADDRESS_SIZE sizeof(((struct pulse_end *)0)->address)

static bool
take_end(struct pulse_end *end, struct slice rest)
{
	const unsigned char *raw = (const unsigned char *)rest.p;

	if (rest.n < ADDRESS_SIZE + 2)
		return false;
	memcpy(end->address, raw, ADDRESS_SIZE);
	end->port = (uint16_t)(raw[ADDRESS_SIZE] << 8 | raw[ADDRESS_SIZE + 1]);
	return end->port != 0;
}

static void
add_end(struct buf *b, const struct pulse_end *end)
{
	const unsigned char port[] = {
	    (unsigned char)(end->port >> 8), (unsigned char)end->port};

	buf_add(b, end->address, ADDRESS_SIZE);
	buf_add(b, port, sizeof(port));
}

/* False: there is not enough, or a time is too long. */
static bool
take_more(struct pulse *p, struct slice more)
{
	const unsigned char *raw = (const unsigned char *)more.p;

	if (more.n < MORE_SIZE)
		return false;
	p->lease_ms = be_get32(raw + AT_LEASE);
	p->bound_ms = be_get32(raw + AT_BOUND);
	p->is_able = (raw[AT_STATE] & IS_ABLE) != 0;
	if ((raw[AT_STATE] & HAS_LIFELINE) != 0 &&
	    !take_end(&p->lifeline, slice_from(more, MORE_SIZE)))
		return false;
	return p->lease_ms <= PULSE_MSG_MOST_MS &&
	       p->bound_ms <= PULSE_MSG_MOST_MS;
}

void
pulse_msg_encode(struct buf *b, const struct pulse *p)
{
	unsigned char head[HEAD_SIZE] = {(unsigned char)p->version, PULSE_MSG},
		      more[MORE_SIZE];
	bool yes = p->role == ROLE_MASTER ? p->is_acked : p->follows;
	size_t n = strlen(p->listen);

	assert(p->version >= PULSE_MSG_FIRST && p->version <= PULSE_MSG_LATEST);
	head[AT_ROLE] = (unsigned char)p->role;
	head[AT_FLAGS] = (unsigned char)((yes ? SAYS_YES : 0) |
					 (p->wants_word ? WANTS_WORD : 0));
	be_put32(head + AT_GEN, p->gen);
	be_put64(head + AT_POSITION, p->position);
	be_put32(head + AT_LOG_FILE, p->log_file);
	head[AT_LENGTH] = (unsigned char)(n >> 8);
	head[AT_LENGTH + 1] = (unsigned char)n;
	buf_add(b, head, sizeof(head));
	buf_add(b, p->listen, n);
	if (p->version == PULSE_MSG_FIRST)
		return;
	be_put32(more + AT_LEASE, p->lease_ms);
	be_put32(more + AT_BOUND, p->bound_ms);
	more[AT_STATE] =
	    (unsigned char)((p->is_able ? IS_ABLE : 0) |
			    (p->lifeline.port != 0 ? HAS_LIFELINE : 0));
	buf_add(b, more, sizeof(more));
	if (p->lifeline.port != 0)
		add_end(b, &p->lifeline);
}

/* Whether it is a version that this node knows, and has nothing it does not. */
static bool
is_known(const unsigned char *raw)
{
	if (raw[0] < PULSE_MSG_FIRST || raw[0] > PULSE_MSG_LATEST)
		return false;
	return raw[1] == PULSE_MSG && raw[AT_ROLE] <= ROLE_MASTER &&
	       raw[AT_FLAGS] <= (SAYS_YES | WANTS_WORD);
}

enum err
pulse_msg_decode(struct pulse *p, struct slice message)
{
	const unsigned char *raw = (const unsigned char *)message.p;
	size_t n;
	bool yes;

	if (message.n < HEAD_SIZE || !is_known(raw))
		return ERR_CORRUPT;
	n = (size_t)raw[AT_LENGTH] << 8 | raw[AT_LENGTH + 1];
	if (n > CONF_TEXT_MAX || message.n < HEAD_SIZE + n ||
	    memchr(raw + HEAD_SIZE, '\0', n) != NULL)
		return ERR_CORRUPT;
	yes = (raw[AT_FLAGS] & SAYS_YES) != 0;
	*p = (struct pulse){.role = (enum role_kind)raw[AT_ROLE],
	    .follows = yes && raw[AT_ROLE] != ROLE_MASTER,
	    .is_acked = yes && raw[AT_ROLE] == ROLE_MASTER,
	    .wants_word = (raw[AT_FLAGS] & WANTS_WORD) != 0,
	    .gen = be_get32(raw + AT_GEN),
	    .position = be_get64(raw + AT_POSITION),
	    .log_file = be_get32(raw + AT_LOG_FILE),
	    .version = raw[0]};
	memcpy(p->listen, raw + HEAD_SIZE, n);
	message = slice_from(message, HEAD_SIZE + n);
	p->is_able = p->role == ROLE_REPLICA && !p->wants_word;
	if (p->version == PULSE_MSG_FIRST)
		return message.n == 0 ? ERR_OK : ERR_CORRUPT;
	return take_more(p, message) ? ERR_OK : ERR_CORRUPT;
}

bool
pulse_msg_is(struct slice message)
{
	return message.n >= 2 && message.p[1] == PULSE_MSG;
}
