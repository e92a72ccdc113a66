/*
 * calls - what the load generator's connections (calls.c) share with its modes
 * (modes.c), which say what a call sends and what it makes of the response.
 */
#ifndef BENCH_CLIENTS_CALLS_H
#define BENCH_CLIENTS_CALLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "bench/clients/request.h"
#include "bench/clients/times.h"

#define MESSAGE_HEAD   5
#define RESPONSE_BYTES 4096

struct connection;

struct call {
	const struct mode *mode;
	struct connection *connection;
	struct request request;
	struct request_stream stream;
	int64_t began_us;
	int32_t id;
	unsigned long in_flight; /* appends of a batch, messages of a group */
	char (*ids)[REQUEST_ID_LEN]; /* of messages that are done */
	uint8_t got[RESPONSE_BYTES]; /* a message, or its beginning */
	size_t got_n;                /* how much of all of it came */
	bool is_ok;
	char why[200];
};

struct mode {
	const char *name, *path;
	void (*build)(struct call *);
	void (*on_message)(struct call *); /* a message that came */
	void (*end)(struct call *);
	bool is_of_all;    /* which only the first account may read */
	bool is_streaming; /* it sends many requests in one call */
};

extern struct run {
	int epoll;
	long streams, filled;
	uint64_t from, count;                  /* FROM..TO, or 0 and COUNT */
	uint64_t position, delete_every, rate; /* the options */
	size_t event_bytes;
	int64_t began_us, length_us, end_us, received_us;
	unsigned long under_way, at_once, calls, events;
	uint64_t sent_bytes;     /* of data and metadata, by a workload */
	uint64_t received_bytes; /* of all messages */
	struct times answered, appended;

	/* With a rate. */
	int64_t due_us; /* of the next request */
	struct times slowest_each_second;

	/* Of mode follow; 0: that is to come. */
	struct connection *writer;
	char id[REQUEST_ID_LEN + 1]; /* of the newest event */
	int64_t answered_us, seen_us;
	struct times after_sending, after_answer;
} run;

/* NULL: there is none of that name. */
const struct mode *mode_find(const char *name);

/* It counts in run.under_way; the run ends when that is 0. */
struct call *call_new(const struct mode *, struct connection *);

/* Send its request; again, once it has ended. */
void call_begin(struct call *);

/* A streaming call has more to send. */
void call_resume(struct call *);

/* Print a line of results, and count anew from here. */
void calls_report(void);

/* Print this, and exit with status 1. */
_Noreturn void calls_fail(const char *what, const char *why);

#endif
