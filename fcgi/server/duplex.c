#include "config.h"

#include <limits.h>
#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/duplex.h"
#include "fcgi/server/request.h"
#include "store/base/be.h"

/* In front of a message: whether it is compressed, and its length. */
#define HEAD 5

/* So much is read on, though a whole message is there. */
#define AHEAD ((size_t)256 << 10)

bool
dialogue_begin(struct request *r, void *state, dialogue_end_f *end)
{
	struct dialogue *d = &r->dialogue;

	if (!slice_is(request_header(r, HEADER_TWO_WAY), "1")) {
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "This is a bidirectional streaming call, which only "
		    "rill-gateway supports: connect to its port.");
		grpc_refuse_as(&r->reply, GRPC_UNIMPLEMENTED, NULL);
		return false;
	}
	if (!parking_may_wait(r) || !parking_take_place(r, PARKING_DIALOGUE))
		return reply_refuse_why(&r->reply, 503, "Server Is Too Busy",
		    "The worker has reached its limit of consumers and batch "
		    "appends.");
	*d = (struct dialogue){.is_open = true, .state = state, .end = end};
	r->answering_ms = INT_MAX; /* the gateway knows whether it lives */
	pieces_send(r);
	return true;
}

/* Whether all of the next message has come; *length is its own. */
static bool
has_message(const struct dialogue *d, size_t *length)
{
	size_t n = d->heard.n - d->at;

	if (n < HEAD)
		return false;
	*length = be_get32((const unsigned char *)d->heard.p + d->at + 1);
	return n - HEAD >= *length;
}

static enum dialogue_heard
refuse_message(struct request *r, enum grpc_status status, const char *why)
{
	reply_refuse_why(&r->reply, 400, "Bad Request", why);
	grpc_refuse_as(&r->reply, status, NULL);
	return DIALOGUE_REFUSED;
}

/* What to say of a message that is not whole, now that all was read. */
static enum dialogue_heard
judge_rest(struct request *r, size_t length, size_t most)
{
	struct dialogue *d = &r->dialogue;
	char why[120];

	if (buf_failed(&d->heard)) {
		reply_error(&r->reply, ERR_NO_MEMORY);
		return DIALOGUE_REFUSED;
	}
	if (length > most) {
		snprintf(why, sizeof(why),
		    "A message of %zu bytes is too long: the limit is %zu.",
		    length, most);
		return refuse_message(r, GRPC_INVALID, why);
	}
	if (!d->body.has_ended)
		return DIALOGUE_SILENCE;
	return d->heard.n == d->at ? DIALOGUE_OVER
				   : refuse_message(r, GRPC_INVALID,
					 "The last message is shorter than its "
					 "declared length.");
}

/* Read on, behind what is left of the messages that came. */
static void
read_on(struct request *r, size_t most)
{
	struct dialogue *d = &r->dialogue;

	d->heard.n -= d->at;
	if (d->at > 0 && d->heard.n > 0)
		memmove(d->heard.p, d->heard.p + d->at, d->heard.n);
	d->at = 0;
	if (!records_hear(&r->fcgx, &d->body, &d->heard, most + HEAD + AHEAD)) {
		r->pieces.is_broken = true;
		d->body.has_ended = true;
		d->heard.n = 0;
	}
}

enum dialogue_heard
dialogue_hear(struct request *r, size_t most, struct slice *message)
{
	struct dialogue *d = &r->dialogue;
	size_t length = 0;

	if (!has_message(d, &length)) {
		read_on(r, most);
		if (!has_message(d, &length))
			return judge_rest(r, length, most);
	}
	if (length > most)
		return judge_rest(r, length, most);
	if (d->heard.p[d->at] != 0)
		return refuse_message(r, GRPC_UNIMPLEMENTED,
		    "Compressed messages are not supported.");
	*message = slice(d->heard.p + d->at + HEAD, length);
	d->at += HEAD + length;
	return DIALOGUE_MESSAGE;
}

bool
dialogue_wait(struct request *r, int64_t deadline)
{
	if (!parking_may_wait(r))
		return false;
	r->poll.waited++; /* who asks is known */
	r->wait.hears = true;
	r->wait.deadline = deadline;
	r->answering_ms = INT_MAX;
	request_step(r, REQUEST_WAITING);
	return true;
}

void
dialogue_fini(struct request *r)
{
	struct dialogue *d = &r->dialogue;

	if (!d->is_open)
		return;
	d->end(r);
	/* What the client still says would count as the next request. */
	if (!d->body.has_ended)
		r->fcgx.keepConnection = false;
	buf_fini(&d->heard);
	*d = (struct dialogue){0};
}
