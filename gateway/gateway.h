/*
 * gateway - the state that all connections share, and the limits on it.
 *
 * One thread, one loop.  The loop's data is this struct.
 */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include <sys/queue.h>
#include <uv.h>

#include "gateway/connection.h"
#include "gateway/metrics.h"
#include "gateway/options.h"
#include "gateway/output_buffer.h"
#include "gateway/upstream/worker_pool.h"
#include "lib/logging/log.h"

#define GATEWAY_NO_FILES "The gateway has reached its limit of open files."

/* The memory for large responses to TCP clients: see tcp/call.h. */
struct reservations {
	uint64_t bytes; /* that are granted */
	TAILQ_HEAD(reservation_queue, tcp_call) queue;
	int64_t moved_ms; /* when one was last granted, by uv_now() */
};

struct gateway {
	uv_loop_t loop;
	const struct options *options;
	uv_tcp_t *listeners; /* one for each of options->ports */
	uv_pipe_t *metrics_sockets;
	uv_signal_t signals[4];
	struct tls_context *tls; /* NULL: no port has TLS */
	uv_timer_t tick;
	uint64_t ticked_ms;  /* CONNECTION_TICK_MS for each tick so far */
	uv_prepare_t full;   /* active: connections wait to be taken */
	uv_timer_t stop;     /* active: the gateway is stopping */
	int64_t stopping_ms; /* since then */
	struct output_queue outputs;
	struct worker_pool workers;
	struct worker_pool web_server; /* for the files of the web UI */
	struct metrics metrics;
	struct reservations reservations;
	uint64_t max_unread; /* bytes of requests; as many of responses */
	uint64_t max_files;  /* that may be open */
	TAILQ_HEAD(connection_list, connection) connections; /* oldest first */
	struct log_burst failures; /* that were reported to clients */
	struct log_burst limits;   /* that were reached */
	struct log_burst tls_failures;
	uint32_t first_id, last_id; /* of requests that came without one */
	uint64_t last_tcp_id;       /* see protocol/relay.h */
	struct buf message;         /* scratch space to build one */
};

/* Count and log that it was reached. */
void gateway_record_limit(struct gateway *, enum limit);

/*
 * Whether a connection that holds so many bytes of requests may have more.  If
 * not, that is counted and logged.  Responses never use this capacity.
 */
bool gateway_has_space(struct gateway *, size_t held, size_t more);

/* Whether there are descriptors for one more client connection. */
bool gateway_has_files(const struct gateway *);

/*
 * Add to the parameters that a request is writing to its worker.  If its kind
 * of call has used up its quota of the open files, they get RILL_FILE_LIMIT,
 * with the limit as the value.  Only the worker can tell whether the call would
 * stay open, and it then refuses such a one.
 */
void gateway_add_file_limit(const struct gateway *, struct upstream_request *);

#endif
