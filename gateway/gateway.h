/*
 * gateway - the process: what all its connections share.
 *
 * One thread, one loop.  The loop's data is this struct.
 */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include <sys/queue.h>
#include <uv.h>

#include "gateway/metrics.h"
#include "gateway/options.h"
#include "gateway/output_buffer.h"
#include "gateway/worker_pool.h"
#include "store/base/log.h"

#define GATEWAY_ROOM 65536

struct door;
struct http1_proxy;
struct session;
struct tcp_session;

struct gateway {
	uv_loop_t loop;
	const struct options *options;
	uv_tcp_t *listeners; /* one for each of options->ports */
	uv_signal_t signals[2];
	uv_timer_t each_second, each_moment;
	uv_prepare_t full;   /* active: connections wait to be taken */
	uv_timer_t stop;     /* active: the gateway is stopping */
	int64_t stopping_ms; /* since then */
	bool has_ended_calls;
	struct output_queue outputs;
	struct worker_pool workers;
	struct metrics metrics;
	uint64_t max_unread;               /* bytes */
	uint64_t max_files;                /* that may be open */
	TAILQ_HEAD(door_list, door) doors; /* the oldest first */
	LIST_HEAD(passage_list, http1_proxy) proxies;
	LIST_HEAD(session_list, session) sessions;
	LIST_HEAD(tcp_session_list, tcp_session) tcp_sessions;
	struct log_burst failures;  /* that clients were told of */
	struct log_burst limits;    /* that were reached */
	uint32_t first_id, last_id; /* of requests that came without one */
	uint64_t last_ticket;       /* see protocol/relay.h */
	struct buf message;         /* room to put one together */
	char room[GATEWAY_ROOM];    /* what is read is dealt with at once */
};

/* Serve until SIGTERM or SIGINT; returns the exit status. */
int gateway_run(const struct options *);

/* For uv_read_start(): all connections read into the same room. */
void gateway_give_room(uv_handle_t *, size_t, uv_buf_t *);

/* Count and log that it was reached. */
void gateway_note_limit(struct gateway *, enum limit);

/*
 * Whether a connection that holds so many unread bytes may have more.  If not,
 * that is counted and logged.
 */
bool gateway_has_room(struct gateway *, size_t held, size_t more);

/* Add the parameters of CGI that all calls of a connection have. */
void gateway_add_parameters(struct buf *, const uv_tcp_t *);

/* Both ends of a connection that was accepted. */
struct endpoint gateway_client(const uv_tcp_t *);
struct endpoint gateway_server(const uv_tcp_t *);

#endif
