/*
 * requests - the pending requests of one TCP client.
 *
 * Its writes go to one worker in one call, so they are executed in the order in
 * which they came.  Other requests are a call each, a few at a time; and so is
 * each subscription.
 */
#ifndef GATEWAY_TCP_REQUESTS_H
#define GATEWAY_TCP_REQUESTS_H

#include <stdbool.h>
#include <sys/queue.h>

#include "gateway/tcp/call.h"
#include "gateway/tcp/frame.h"
#include "gateway/tcp/transactions.h"

#define TCP_WHO_MAX 511 /* bytes of "login:password" */

struct tcp_requests {
	struct tcp_session *session;
	struct buf who; /* of the connection: see struct tcp_request */
	struct tcp_request_list unary, writes; /* that have no call yet */
	LIST_HEAD(tcp_call_list, tcp_call) calls;
	struct tcp_call *writing; /* one of them; NULL: none */
	unsigned int nunary, nsubscriptions;
	struct tcp_transactions transactions;
	size_t backlog;  /* bytes that workers are yet to take, or to answer */
	bool has_paused; /* a call waits until the client has space */
	bool is_broken;  /* memory has run out */
};

void tcp_requests_init(struct tcp_requests *, struct tcp_session *);

/* Forget all; workers learn it.  It may be called again. */
void tcp_requests_fini(struct tcp_requests *);

/* Handle any package that the session does not answer itself. */
void tcp_requests_handle(struct tcp_requests *, const struct package *);

/* Start the calls that there is capacity for, and resume subscriptions. */
void tcp_requests_resume(struct tcp_requests *);

/* End all subscriptions, and notify the client. */
void tcp_requests_unsubscribe_all(struct tcp_requests *);

/* As tcp_call_check(), for all calls; and end one that has nothing to do. */
bool tcp_requests_check(struct tcp_requests *, int64_t now);

#endif
