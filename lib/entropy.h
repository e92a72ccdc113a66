/*
 * entropy - random bytes that nobody can guess, from the kernel.
 *
 * These cannot fail: the process aborts if the kernel refuses.
 */
#ifndef LIB_ENTROPY_H
#define LIB_ENTROPY_H

#include <stddef.h>
#include <stdint.h>

/* n is at most 256. */
void entropy_fill(void *, size_t n);

/* From 0 to n - 1; n is above 0. */
uint32_t entropy_below(uint32_t n);

#endif
