/*
 * export_audit - the audit records of exports, which clients read in pages.
 *
 * A record for each page would give a client that follows the export another
 * page to read.  So a caller's further pages are recorded once an hour.  Any
 * worker may get them, so an empty file beside the spool notes the hour.
 */
#ifndef FCGI_SERVICE_EXPORT_AUDIT_H
#define FCGI_SERVICE_EXPORT_AUDIT_H

#include <stdbool.h>

struct request;

/*
 * The caller gets a page, by "HTTP" or "gRPC".  is_first: it has the store's
 * first events.
 */
void export_audit_page(
    const struct request *, const char *protocol, bool is_first);

#endif
