/*
 * log - one line an occurrence, on standard error and in log_folder.
 *
 * A line is
 *   2026-11-22T04:30:00.123Z rill-agent[123] info topic: key=value ...
 * and is written with one write(2).  An outcome is logged once, where it
 * becomes an answer; lower layers return it.  Bytes of a request go through
 * log_quote() first.
 */
#ifndef LIB_LOGGING_LOG_H
#define LIB_LOGGING_LOG_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/logging/line.h"
#include "lib/slice.h"

struct conf;

/*
 * Lines of this thread have these ids, until they are NULL again.  Both are
 * borrowed words that JSON need not escape; an empty trace_id is none.
 */
void log_about(const char *request_id, const char *trace_id);

/* Name the program; the string must stay.  Lines below level are dropped. */
void log_init(const char *program, enum log_level level);
void log_use_json(bool);

/* Apply the settings log_*, before any thread begins.  Creates log_folder. */
void log_configure(const struct conf *);

/*
 * Likewise: add lines to the data folder's recent log, if this process can open
 * it.  No purge reaches that, so it does nothing with log_event_data.
 */
void log_keep_recent(const struct conf *, bool may_create);

/* The two halves of logging a line: to a descriptor, and to the files. */
void log_print(int fd, const struct log_line *);
void log_store(const struct log_line *);

void log_debug(const char *topic, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void log_info(const char *topic, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void log_warn(const char *topic, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void log_error(const char *topic, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Lines of one kind that may come by thousands: some are written at once, the
 * others counted.  It is set up as follows, and needs no freeing:
 *
 *   struct log_burst b = {.mutex = PTHREAD_MUTEX_INITIALIZER, .topic = "t",
 *       .what = "failures", .period_ms = 10000, .most = 20};
 */
struct log_burst {
	pthread_mutex_t mutex;
	const char *topic, *what;
	int64_t period_ms;
	unsigned int most; /* lines in a period, but for the one that counts */
	int64_t since;
	unsigned int lines, held_back;
};

/*
 * Whether the caller may write its line; now in ms of any clock.  When a
 * period is over in which lines were held back, this or the next call writes
 * "N more in P s: WHAT".
 */
bool log_burst_admit(struct log_burst *, int64_t now);
void log_burst_settle(struct log_burst *, int64_t now);

/*
 * s for a log line: at most 60 bytes of it, anything but printable ASCII
 * as \xHH, in quotes.  Returns out, which holds LOG_QUOTE_SIZE bytes.
 */
#define LOG_QUOTE_SIZE 256
const char *log_quote(char out[LOG_QUOTE_SIZE], struct slice s);

/*
 * The same for what may be a value from an event, such as a tag or the name of
 * a stream.  No erasure reaches the log, so it becomes "[redacted]" unless that
 * was allowed, before any thread began, by the setting log_event_data.
 */
const char *log_quote_data(char out[LOG_QUOTE_SIZE], struct slice s);

#endif
