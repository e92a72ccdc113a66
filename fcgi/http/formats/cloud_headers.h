/*
 * cloud_headers - a CloudEvent whose attributes are in headers, ce-type and so
 * on, and whose data is the body: its binary mode.
 */
#ifndef FCGI_HTTP_FORMATS_CLOUD_HEADERS_H
#define FCGI_HTTP_FORMATS_CLOUD_HEADERS_H

#include "lib/buf.h"
#include "lib/err.h"

struct new_events;
struct entry;

/*
 * Read it from FastCGI's parameters and the body.  As body_read_batch().
 */
enum err cloud_headers_read(
    struct new_events *, char *const *envp, struct slice data);

/* Add the headers, with Content-Type; source as in cloud_event_print(). */
void cloud_headers_print(
    struct buf *headers, const struct entry *, struct slice source);

#endif
