/*
 * page_token - the place in a list where a reader goes on, encrypted.
 *
 * It is the name of something that this reader may not read.  The key is made
 * from an event that only administrators may read, so it is the same on all
 * nodes.
 */
#ifndef STORE_READ_PAGE_TOKEN_H
#define STORE_READ_PAGE_TOKEN_H

#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"

struct txn;

#define SEALED_MORE      16 /* bytes that sealing adds */
#define SEALED_MOST      STREAM_MAX_META_NAME
#define SEALED_TEXT(n)   (2 * ((n) + SEALED_MORE)) /* digits, without a NUL */
#define SEALED_MOST_TEXT SEALED_TEXT(SEALED_MOST)

/* Write a place of at most SEALED_MOST bytes as SEALED_TEXT(place.n) digits. */
enum err sealed_print(struct txn *, struct slice place, char *out);

/*
 * Read one into out, which has SEALED_MOST bytes.  ERR_INVALID: this store
 * never printed it.
 */
enum err sealed_read(
    struct txn *, struct slice text, char *out, struct slice *place);

#endif
