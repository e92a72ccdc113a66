/*
 * times - how long responses took, of a load generator.
 */
#ifndef BENCH_CLIENTS_TIMES_H
#define BENCH_CLIENTS_TIMES_H

#include <stddef.h>
#include <stdint.h>

/* All zero: there are none yet. */
struct times {
	uint32_t *us;
	size_t n, size;
};

/* Microseconds since some moment. */
int64_t times_now_us(void);

void times_record(struct times *, int64_t us);

/*
 * Print a member of a JSON object, behind another: a list of the times that 50,
 * 90, 99, 99.9 and 100 % do not exceed; empty if there are none.
 */
void times_print(const char *name, struct times *);

/* The same with a list of all times, in their order. */
void times_print_all(const char *name, const struct times *);

#endif
