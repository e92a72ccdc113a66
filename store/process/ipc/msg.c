#include "config.h"

#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/identity.h"
#include "store/bdb/tables/consumers.h"
#include "store/process/ipc/msg.h"

/* A number is never given a second meaning. */
static const enum err outcomes[] = {
    [0] = ERR_OK,
    [1] = ERR_DENIED,
    [2] = ERR_WRONG_VERSION,
    [3] = ERR_DELETED,
    [4] = ERR_TOO_LARGE,
    [5] = ERR_INVALID,
    [6] = ERR_BUSY,
    [7] = ERR_UNAVAILABLE,
    [8] = ERR_DISK_FULL,
    [9] = ERR_NO_MEMORY,
    [10] = ERR_IO,
    [11] = ERR_CORRUPT,
    [12] = ERR_NOT_MASTER,
    [13] = ERR_NO_MASTER,
    [14] = ERR_NOT_ACKED,
    [15] = ERR_BEHIND,
    [16] = ERR_NO_EVENT,
    [17] = ERR_TAKEN,
    [18] = ERR_GROUP_FULL,
    [19] = ERR_GROUP_SETTINGS,
    [20] = ERR_TOO_COMPLEX,
};
#define OUTCOMES ARRAY_SIZE(outcomes)

bool
msg_is(struct slice m, unsigned char kind)
{
	return m.n >= 2 && m.p[0] == MSG_VERSION && m.p[1] == kind;
}

unsigned char
msg_outcome(enum err e)
{
	unsigned char i;

	for (i = 0; i < OUTCOMES; i++)
		if (outcomes[i] == e)
			return i;
	return msg_outcome(ERR_IO);
}

bool
msg_read_outcome(unsigned char number, enum err *e)
{
	if (number >= OUTCOMES)
		return false;
	*e = outcomes[number];
	return true;
}

void
msg_add_part(struct buf *b, struct slice s)
{
	unsigned char len[4];

	be_put32(len, (uint32_t)s.n);
	buf_add(b, len, sizeof(len));
	buf_add_slice(b, s);
}

void
msg_add_number(struct buf *b, uint64_t n)
{
	unsigned char raw[8];

	be_put64(raw, n);
	buf_add(b, raw, sizeof(raw));
}

void
msg_add_who(struct buf *b, const struct identity *asks)
{
	struct buf who = {0};

	identity_encode(&who, asks);
	msg_add_part(b, buf_slice(&who));
	buf_fini_part(&who, b);
}

void
msg_add_varints(struct buf *b, const int64_t *numbers, size_t n)
{
	unsigned char *to = (unsigned char *)buf_room(b, n * VARINT_MOST);

	if (to != NULL)
		buf_end(b, (char *)varint_put_numbers(to, numbers, n));
}

void
msg_add_settings(struct buf *b, const struct group_settings *s)
{
	unsigned char raw[GROUP_SETTINGS_SIZE];

	msg_add_part(b, slice(raw, group_settings_encode(raw, s)));
	msg_add_part(b, slice(raw, group_settings_encode_own(raw, s)));
}

void
msg_add_profile(struct buf *b, const struct consumer_profile *p)
{
	unsigned char raw[CONSUMER_PROFILE_SIZE];

	msg_add_part(b, slice(raw, consumer_profile_encode(raw, p)));
}

bool
msg_read(struct slice *rest, size_t n, struct slice *out)
{
	if (n > rest->n)
		return false;
	*out = slice(rest->p, n);
	*rest = slice_from(*rest, n);
	return true;
}

bool
msg_read_part(struct slice *rest, struct slice *out)
{
	struct slice len;

	return msg_read(rest, 4, &len) &&
	       msg_read(rest, be_get32((const unsigned char *)len.p), out);
}

bool
msg_read_number(struct slice *rest, int64_t *n)
{
	struct slice raw;

	if (!msg_read(rest, 8, &raw))
		return false;
	*n = (int64_t)be_get64((const unsigned char *)raw.p);
	return true;
}

bool
msg_read_who(struct slice *rest, struct identity **who)
{
	struct slice raw;

	return msg_read_part(rest, &raw) && raw.n <= IDENTITY_MAX_SIZE &&
	       identity_decode(who, raw) == ERR_OK;
}

bool
msg_read_settings(struct slice *rest, struct group_settings *s)
{
	struct slice raw, own;

	return msg_read_part(rest, &raw) && msg_read_part(rest, &own) &&
	       group_settings_decode(s, raw) == ERR_OK &&
	       group_settings_decode_own(s, own) == ERR_OK &&
	       own.p[own.n - 1] == (s->strategy == GROUP_BY_CORRELATION) &&
	       group_settings_valid(s);
}

bool
msg_read_profile(struct slice *rest, struct consumer_profile *p)
{
	struct slice raw;

	return msg_read_part(rest, &raw) && consumer_profile_decode(p, raw);
}
