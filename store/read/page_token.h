/*
 * page_token - where a reader resumes in a list, encrypted.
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

#define PAGE_TOKEN_EXTRA    16 /* bytes that encryption adds */
#define PAGE_TOKEN_MAX      STREAM_MAX_META_NAME
#define PAGE_TOKEN_TEXT(n)  (2 * ((n) + PAGE_TOKEN_EXTRA)) /* digits; no NUL */
#define PAGE_TOKEN_MAX_TEXT PAGE_TOKEN_TEXT(PAGE_TOKEN_MAX)

/* Print at most PAGE_TOKEN_MAX bytes as PAGE_TOKEN_TEXT(name.n) digits. */
enum err page_token_print(struct txn *, struct slice name, char *out);

/*
 * Read one into out, which has PAGE_TOKEN_MAX bytes.  ERR_INVALID: this store
 * never printed it.
 */
enum err page_token_read(
    struct txn *, struct slice text, char *out, struct slice *name);

#endif
