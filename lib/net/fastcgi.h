/*
 * fastcgi - FastCGI's name-value pairs, which carry a request's
 * parameters.  The gateway writes them; it and the worker read them.
 */
#ifndef LIB_NET_FASTCGI_H
#define LIB_NET_FASTCGI_H

#include <stdbool.h>

#include "lib/buf.h"

void fastcgi_add_pair(struct buf *, struct slice name, struct slice value);

static inline void
fastcgi_add_string(struct buf *b, const char *name, const char *value)
{
	fastcgi_add_pair(b, slice_str(name), slice_str(value));
}

/*
 * Take a pair off *rest; name and value point into it.  False: no whole pair is
 * left.
 */
bool fastcgi_take_pair(
    struct slice *rest, struct slice *name, struct slice *value);

#endif
