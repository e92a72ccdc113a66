/*
 * checksum - the checksum that Berkeley DB 5.3 gives pages and log records.
 *
 * Rill only compares it.  Every checksum in a file is the library's own.
 */
#ifndef STORE_BDB_CHECKSUM_H
#define STORE_BDB_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* For each byte, the sum is multiplied by this, and the byte is added. */
#define CHECKSUM_FACTOR 33u

/* The checksum after n more bytes.  That of no bytes is 0. */
uint32_t checksum_add(uint32_t sum, const void *bytes, size_t n);

/* A field of a page or a log record, which is in the machine's byte order. */
static inline uint32_t
checksum_field(const unsigned char *bytes, size_t at)
{
	uint32_t n;

	memcpy(&n, bytes + at, sizeof(n));
	return n;
}

#endif
