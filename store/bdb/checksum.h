/*
 * checksum - the checksum that Berkeley DB 5.3 gives pages and log records.
 *
 * Rill only compares it.  Every checksum in a file is the library's own.
 */
#ifndef STORE_BDB_CHECKSUM_H
#define STORE_BDB_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/* For each byte, the sum is multiplied by this, and the byte is added. */
#define CHECKSUM_FACTOR 33u

/* The checksum after n more bytes.  That of no bytes is 0. */
uint32_t checksum_add(uint32_t sum, const void *bytes, size_t n);

#endif
