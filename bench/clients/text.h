/*
 * text - writing into a buffer of fixed size, at a fraction of printf's cost.
 *
 * The text always ends with a NUL.  What does not fit is a bug, and aborts.
 */
#ifndef BENCH_CLIENTS_TEXT_H
#define BENCH_CLIENTS_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include "bench/clients/prng.h"

#define TEXT_UUID_LEN 36

struct text {
	char *buf;
	size_t size, len;
};

/* An empty text in the caller's buffer, whose size is at least 1. */
struct text text_begin(char *buf, size_t size);

void text_put(struct text *, const char *);

/* With leading zeros up to min_digits, which is from 1 to 20. */
void text_put_decimal(struct text *, uint64_t value, size_t min_digits);

/* At most 16 random digits. */
void text_put_hex(struct text *, struct prng *, size_t digits);

/* The version 4 UUID that belongs to this seed of prng.h. */
void text_put_uuid(struct text *, uint8_t purpose, uint64_t n);

#endif
