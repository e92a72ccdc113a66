/*
 * clock - times, in the two units that Rill uses.
 *
 * A tick is 100 ns; an event's time of creation is in ticks since
 * 1970-01-01T00:00:00Z.
 */
#ifndef LIB_CLOCK_H
#define LIB_CLOCK_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "lib/slice.h"

#define CLOCK_TICKS_PER_S 10000000

/* Ticks since 1970, by the wall clock. */
int64_t clock_now_ticks(void);

/* The same, up to some milliseconds old, at a fifth of the cost. */
int64_t clock_recent_ticks(void);

/*
 * Whether a stored time, in ticks, is further ahead than the clocks of nodes
 * differ.  Then the clock was wrong when it was stored, or is wrong now.
 */
bool clock_is_ahead(int64_t time);

/*
 * Whether so many ticks have passed since a stored time.  Also true if that is
 * ahead, since waiting for it could stop a schedule for years.
 */
bool clock_has_elapsed(int64_t since, int64_t ticks);

/* Milliseconds of a clock that never jumps, from an arbitrary start. */
int64_t clock_mono_ms(void);

/*
 * Likewise, but it also counts the time in which the machine sleeps, as other
 * nodes do.  It starts at another moment.
 */
int64_t clock_boot_ms(void);

/* The clock of clock_mono_ms(), in microseconds. */
int64_t clock_mono_us(void);

/* A moment of clock_mono_ms(), for calls that wait until a struct timespec. */
struct timespec clock_mono_time(int64_t ms);

/* Make a condition on which a thread can wait until such a moment. */
void clock_cond_init(pthread_cond_t *);

/* Sleep, whatever signals come. */
void clock_sleep_ms(int64_t ms);

/*
 * Write ticks as YYYY-MM-DDThh:mm:ss[.f{1,7}]Z, without zeros at the end of
 * the fraction.  Returns the length without the NUL.
 */
#define CLOCK_TEXT_SIZE 40
size_t clock_print(char out[CLOCK_TEXT_SIZE], int64_t ticks);

/* The same with all seven digits: YYYY-MM-DDThh:mm:ss.fffffffZ. */
size_t clock_print_whole(char out[CLOCK_TEXT_SIZE], int64_t ticks);

/* Read exactly that form.  False: it is another, or there is no such time. */
bool clock_parse_whole(int64_t *ticks, struct slice text);

/*
 * Read a time as RFC 3339 and people write it: with any zone, as in +01:00, and
 * any number of digits for the fraction, of which seven count.  A blank may
 * stand for the T and before the zone, and no seconds are none, as in Java's
 * 2026-03-04T08:00Z.  False: there is no such time, or it has no zone.
 */
bool clock_parse(int64_t *ticks, struct slice text);

#endif
