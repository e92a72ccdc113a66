/*
 * call - requests of a TCP client, on their way to a worker and back.
 *
 * A request is kept until it is answered.  When its worker ends before that, it
 * is retried on another: a write has the same ids then, and a subscription
 * resumes after the last event that its client was sent.  See protocol/relay.h.
 */
#ifndef GATEWAY_TCP_CALL_H
#define GATEWAY_TCP_CALL_H

#include <stdbool.h>
#include <sys/queue.h>

#include "gateway/tcp/frame.h"
#include "gateway/upstream/cgi_response.h"
#include "gateway/upstream/worker_pool.h"

struct gateway;
struct tcp_session;

struct tcp_request {
	TAILQ_ENTRY(tcp_request) link;
	unsigned int command;
	struct correlation id;
	uint64_t token;       /* its request id, or its resume point */
	uint64_t transaction; /* that it commits */
	size_t cost;          /* bytes that are counted for it */
	struct slice who;     /* "login:password"; empty: nobody */
	struct slice payload;
	struct slice parts; /* messages to send before it */
	char bytes[];       /* of these three */
};
TAILQ_HEAD(tcp_request_list, tcp_request);

enum tcp_call_kind {
	TCP_CALL_UNARY,
	TCP_CALL_WRITE,
	TCP_CALL_FOLLOW,
	TCP_CALL_CONSUME
};

/*
 * A response is forwarded only when it has come whole, so that another worker
 * can be asked if one dies.  Large ones share --max-unread: a call reserves the
 * memory before it reads on, and waits in a queue if there is too little.  The
 * memory is free again when the client has read the response.
 */
struct reservation {
	size_t bytes;   /* 0: the call has none */
	bool is_queued; /* the bytes are not granted yet */
	TAILQ_ENTRY(tcp_call) link;
};

struct tcp_call {
	struct tcp_session *session;
	enum tcp_call_kind kind;
	struct buf who;                   /* as in all its requests */
	struct tcp_request_list requests; /* not answered yet, oldest first */
	LIST_ENTRY(tcp_call) link;

	struct upstream_request upstream;
	struct cgi_response response;
	struct reservation reservation; /* for the message in input */
	struct buf input;               /* a message that has not come whole */
	size_t unread;        /* bytes of acks that the worker has not taken */
	bool is_submitted;    /* a worker has it, or will */
	bool may_send;        /* the worker accepts more messages */
	bool is_paused;       /* until the client has space */
	unsigned int retries; /* since a worker last answered something */
	int64_t since_ms;     /* when that was, by uv_now() */
	int64_t retry_ms;     /* while it is not submitted: when to retry */
};

/* Free requests of the session that no call has taken over. */
void tcp_request_list_free(struct tcp_session *, struct tcp_request_list *);

/*
 * Start a call that takes over the request.  The call enters the session's
 * struct tcp_requests, and frees itself when it is over.
 */
void tcp_call_new(
    struct tcp_session *, enum tcp_call_kind, struct tcp_request *);

/* Cancel it and its pending requests.  Its worker sees the socket close. */
void tcp_call_free(struct tcp_call *);

/* The request that subscribed.  NULL: the call is no subscription, or over. */
const struct tcp_request *tcp_call_subscription(const struct tcp_call *);

/* Take over a further request, in a call that writes. */
void tcp_call_add(struct tcp_call *, struct tcp_request *);

/* Pass on a consumer's ack or nak; it is lost while no worker listens. */
void tcp_call_send_ack(struct tcp_call *, const struct package *);

/* The client has space again. */
void tcp_call_resume(struct tcp_call *);

/* Release the reservations that the session's output has taken over. */
void tcp_calls_release(struct tcp_session *);

/* Whether calls wait, and none has got memory for a moment; by uv_now(). */
bool tcp_calls_are_stalled(const struct gateway *, int64_t now);

/* Resume the calls of all sessions whose reservations can be granted. */
void tcp_calls_admit(struct gateway *);

/*
 * To be called now and then, with uv_now(): retry if it is time.  False: a
 * subscription has had no worker for longer than a client may be silent.
 */
bool tcp_call_check(struct tcp_call *, int64_t now);

#endif
