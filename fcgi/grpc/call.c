#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/request.h"
#include "store/base/be.h"
#include "store/events/message.h"

/* In front of a message: whether it is compressed, and its length. */
#define HEAD 5

static enum call_read
refuse_cut(struct request *r)
{
	if (buf_failed(&r->body))
		reply_error(&r->reply, ERR_NO_MEMORY);
	else if (intake_is_cut(r))
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "The server in front of Rill did not deliver the whole "
		    "call. Nothing was written; it is safe to retry.");
	else
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The last message is shorter than its declared length.");
	return CALL_REFUSED;
}

static enum call_read
refuse_long(struct request *r, size_t length, size_t *left)
{
	char why[120];

	snprintf(why, sizeof(why),
	    "A message of %zu bytes is too long: only %zu bytes remain of this "
	    "call's limit.",
	    length, *left);
	*left = length;
	reply_refuse_why(&r->reply, 413, "Request Entity Too Large", why);
	return CALL_REFUSED;
}

/* False: there is none, or the reply refuses it. */
static bool
read_head(struct request *r, size_t *length, enum call_read *found)
{
	size_t got;

	buf_reset(&r->body);
	got = intake_read_part(r, HEAD);
	*found = CALL_END;
	if (got == 0 && !buf_failed(&r->body) && !intake_is_cut(r)) {
		r->is_whole = true;
		return false;
	}
	if (got < HEAD) {
		*found = refuse_cut(r);
		return false;
	}
	if (r->body.p[0] != 0) {
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "Compressed messages are not supported.");
		grpc_refuse_as(&r->reply, GRPC_UNIMPLEMENTED, NULL);
		*found = CALL_REFUSED;
		return false;
	}
	*length = be_get32((const unsigned char *)r->body.p + 1);
	return true;
}

enum call_read
call_read(struct request *r, size_t *left)
{
	enum call_read found;
	size_t length;

	if (!read_head(r, &length, &found))
		return found;
	if (*left < HEAD || length > *left - HEAD)
		return refuse_long(r, length, left);
	*left -= HEAD + length;
	buf_reset(&r->body);
	return length == 0 || intake_read_part(r, length) == length
		   ? CALL_MESSAGE
		   : refuse_cut(r);
}

bool
call_read_only(struct request *r, size_t most)
{
	size_t length;

	switch (call_read(r, &most)) {
	case CALL_REFUSED:
		return false;
	case CALL_END:
		return reply_refuse_why(
		    &r->reply, 400, "Bad Request", "The call has no message.");
	case CALL_MESSAGE:
		break;
	}
	length = r->body.n;
	if (intake_read_part(r, 1) > 0)
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The call has more than one message.");
	r->is_whole = !intake_is_cut(r);
	return r->body.n == length &&
	       (r->is_whole || refuse_cut(r) == CALL_END);
}

void *
call_message(
    struct request *r, const ProtobufCMessageDescriptor *kind, size_t most)
{
	void *m;

	if (!call_read_only(r, most))
		return NULL;
	if ((m = message_read(kind, buf_slice(&r->body), r->page)) == NULL)
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The request message is malformed.");
	return m;
}
