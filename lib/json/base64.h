/*
 * base64 - bytes as text, in the standard alphabet with padding (RFC 4648).
 */
#ifndef LIB_JSON_BASE64_H
#define LIB_JSON_BASE64_H

#include <stdbool.h>

#include "lib/buf.h"

void base64_add(struct buf *, struct slice bytes);

/* Blanks and line ends are skipped.  False: not Base64, or the buf failed. */
bool base64_add_decoded(struct buf *, struct slice text);

#endif
