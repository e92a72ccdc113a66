#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"

#define WRITE(x)  .write = PB__TCP_RESULT__TCP_##x
#define EVENT(x)  .event = PB__TCP_EVENT_READ__RESULT__##x
#define STREAM(x) .stream = PB__TCP_STREAM_READ__RESULT__##x
#define ALL(x)    .all = PB__TCP_ALL_RESULT__TCP_ALL_##x
#define GROUP(x)  .group = PB__TCP_GROUP_DONE__RESULT__##x
#define DROP(x)   .drops = true, .reason = PB__TCP_DROPPED__REASON__##x

static const struct tcp_results results[ERR_COUNT] = {
    [ERR_INVALID] = {EVENT(FAILED), STREAM(FAILED), ALL(FAILED)},
    [ERR_NO_EVENT] = {EVENT(NO_EVENT), STREAM(FAILED), ALL(FAILED)},
    [ERR_NO_STREAM] = {EVENT(NO_STREAM), STREAM(NO_STREAM), ALL(FAILED),
	DROP(NOT_FOUND)},
    [ERR_DELETED] = {WRITE(DELETED), EVENT(DELETED), STREAM(DELETED),
	ALL(FAILED), DROP(NOT_FOUND)},
    [ERR_DENIED] = {WRITE(DENIED), EVENT(DENIED), STREAM(DENIED), ALL(DENIED),
	GROUP(DENIED), DROP(DENIED)},
    [ERR_WRONG_VERSION] = {WRITE(WRONG_VERSION)},

    /* It may have been written; the client sends it again. */
    [ERR_NOT_ACKED] = {WRITE(TIMED_OUT)},
    [ERR_UNAVAILABLE] = {WRITE(TIMED_OUT)},
    [ERR_NO_MASTER] = {WRITE(TIMED_OUT)},
    [ERR_BUSY] = {WRITE(TIMED_OUT)},
    [ERR_OVER_LIMIT] = {WRITE(TIMED_OUT)},
    [ERR_NO_MEMORY] = {WRITE(TIMED_OUT)},
    [ERR_OFFLOADED] = {WRITE(TIMED_OUT)},
    [ERR_BEHIND] = {WRITE(TIMED_OUT)},

    [ERR_NO_GROUP] = {GROUP(MISTAKEN), DROP(NOT_FOUND)},
    [ERR_GROUP_EXISTS] = {GROUP(MISTAKEN)},
    [ERR_GROUP_FULL] = {DROP(TOO_MANY_CONSUMERS)},
    [ERR_GROUP_CHANGED] = {DROP(UNSUBSCRIBED)},
};

const struct tcp_results *
tcp_results_of(enum err e)
{
	return &results[e];
}

void
tcp_report_dropped(struct request *r, bool had_group)
{
	Pb__TcpDropped m = PB__TCP_DROPPED__INIT;

	if (!results[r->failure.err].drops)
		return;
	m.reason = results[r->failure.err].reason;
	if (had_group && m.reason == PB__TCP_DROPPED__REASON__NOT_FOUND)
		m.reason = PB__TCP_DROPPED__REASON__GROUP_DELETED;
	tcp_message_add(
	    &r->reply.body, (struct relay){.command = TCP_DROPPED}, &m.base);
	r->failure.is_reported = true;
}

void
tcp_report_redirect(struct request *r, uint64_t token)
{
	if (r->failure.err != ERR_REDIRECT)
		return;
	relay_redirect(r, token);
	r->failure.is_reported = true;
}
