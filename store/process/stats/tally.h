/*
 * tally - what a node's processes have done, counted together.
 *
 * A mapped file in the data folder, `tally.2`, has a slot for each process,
 * which adds to it with relaxed atomics and no system call.  A process holds a
 * lock on its slot (Linux's open file description locks, which end with it);
 * the next one takes over a slot that nobody holds and counts on.  So sums
 * never go back, whoever dies, and gauges are those of the living.
 *
 * There is nothing in it but numbers: no stream's name, no user's.  Processes
 * of 0.3 may share the file, so its slots must not change.  Each has an
 * extension behind them all, for what is in tally_sums from events_read on.
 * Those of 0.4 know that, so appends has a third part.
 */
#ifndef STORE_PROCESS_STATS_TALLY_H
#define STORE_PROCESS_STATS_TALLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

enum tally_count {
	TALLY_APPENDS,     /* requests to append or delete that were granted */
	TALLY_EVENTS,      /* events that they wrote */
	TALLY_EVENT_BYTES, /* of their records, repeats of appends included */
	TALLY_COMMITS,
	TALLY_COMMIT_US, /* that these took, altogether */
	TALLY_FAILED_LOGINS,
	TALLY_RECOVERIES,
	TALLY_REPEATED, /* answers that were given again from memory */
	TALLY_COUNTS
};

enum tally_gauge {
	TALLY_WAITING, /* requests in a long poll */
	TALLY_QUEUED,  /* appends that wait for the writer */
	TALLY_GAUGES
};

enum tally_method {
	TALLY_GET,
	TALLY_HEAD,
	TALLY_POST,
	TALLY_PUT,
	TALLY_DELETE,
	TALLY_OPTIONS,
	TALLY_OTHER,
	TALLY_METHODS
};

/* How a request ended; /metrics calls these 2xx to 5xx. */
enum tally_class {
	TALLY_SUCCESS,
	TALLY_REDIRECT,
	TALLY_CLIENT_ERROR,
	TALLY_SERVER_ERROR,
	TALLY_CLASSES
};

/* What is timed: appends, and reads that did not wait for events. */
enum tally_timed { TALLY_READ, TALLY_APPEND, TALLY_TIMED };

/* Upper limits of buckets, in microseconds; one more has what took longer. */
#define TALLY_LIMITS 14
extern const uint32_t tally_limits_us[TALLY_LIMITS];

/* How a gRPC call ended. */
enum tally_call {
	TALLY_CALL_OK,
	TALLY_CALL_FAILED, /* in any other way than these two */
	TALLY_CALL_UNIMPLEMENTED,
	TALLY_CALL_LATE,
	TALLY_CALL_ENDS
};

/* Of these, the highest value of the last 16 to 20 seconds is kept. */
enum tally_peak {
	TALLY_PEAK_THREAD_WAIT_US,
	TALLY_PEAK_WRITER_WAIT_US,
	TALLY_PEAK_COMMIT_US,
	TALLY_PEAK_COMMIT_BYTES,
	TALLY_PEAK_COMMIT_APPENDS,
	TALLY_PEAKS
};

struct tally_times {
	uint64_t buckets[TALLY_LIMITS + 1];
	uint64_t us;
};

enum tally_protocol { TALLY_HTTP, TALLY_GRPC, TALLY_TCP, TALLY_PROTOCOLS };

/* How an append ended. */
enum tally_result {
	TALLY_WRITTEN,
	TALLY_CONFLICT, /* its expected version or condition did not hold */
	TALLY_REJECTED, /* for another fault of the client */
	TALLY_FAILED,
	TALLY_RESULTS
};

struct tally_sums {
	uint64_t counts[TALLY_COUNTS];
	uint64_t requests[TALLY_METHODS][TALLY_CLASSES];
	uint64_t buckets[TALLY_TIMED][TALLY_LIMITS + 1];
	uint64_t timed_us[TALLY_TIMED];

	uint64_t events_read, bytes_read;
	uint64_t calls[TALLY_CALL_ENDS];
	struct tally_times good_calls[TALLY_TIMED], failed_calls[TALLY_TIMED];

	struct tally_times appends[TALLY_PROTOCOLS][TALLY_RESULTS];
};

#define TALLY_SLOTS 64

struct tally_living {
	int64_t gauges[TALLY_GAUGES];
	int64_t open_calls;
	uint64_t peaks[TALLY_PEAKS];
	uint64_t last_commit_bytes, last_commit_us;
	uint64_t most_appends; /* in any commit so far */

	/* For so long a commit has been running; if none is, none has been. */
	bool is_committing;
	uint64_t unchanged_us;

	/* Of TALLY_WAITING.  The peaks are those of the fullest process. */
	uint64_t waits_ended, most_waiting, most_waiting_lately;

	pid_t pids[TALLY_SLOTS];
	size_t npids;
};

struct tally;

/*
 * A process calls it once, or has a slot for each.  When all are taken, a
 * slot is shared.  ERR_IO: errno says why.
 */
enum err tally_open(struct tally **, const char *dir);
void tally_close(struct tally **);

void tally_add(struct tally *, enum tally_count, uint64_t n);
void tally_move(struct tally *, enum tally_gauge, int64_t by);

void tally_request(struct tally *, enum tally_method, enum tally_class);
void tally_time(struct tally *, enum tally_timed, uint64_t us);
void tally_read(struct tally *, uint64_t events, uint64_t bytes);

void tally_append(
    struct tally *, enum tally_protocol, enum tally_result, uint64_t us);
void tally_last_commit(
    struct tally *, uint64_t appends, uint64_t bytes, uint64_t us);

/* Around each commit, whether it succeeds or not; at clock_mono_us(). */
void tally_begin_commit(struct tally *, int64_t at_us);
void tally_end_commit(struct tally *, int64_t at_us);

void tally_begin_call(struct tally *);
void tally_end_call(struct tally *, enum tally_call);
void tally_time_call(
    struct tally *, enum tally_timed, bool failed, uint64_t us);

/* Note a value that was seen at a moment of clock_mono_us(). */
void tally_peak(struct tally *, enum tally_peak, uint64_t value, int64_t at_us);

/* Since the data folder was made. */
void tally_sum(struct tally *, struct tally_sums *);

/* Of the processes that live; asks the system about each slot. */
void tally_look(struct tally *, struct tally_living *);

#endif
