/*
 * audit - a worker's part in the audit log: see store/audit/spool.h.
 */
#ifndef FCGI_SERVICE_AUDIT_H
#define FCGI_SERVICE_AUDIT_H

#include <stdbool.h>

struct audit_writer;
struct json_t;
struct request;
struct server;

/*
 * Record that the caller has done something at this node, if "audit" is on.
 * details is an object or NULL, and is dropped.  Many repeats are recorded as
 * one, with their count: see store/audit/quota.h.
 */
void audit_request(
    const struct request *, const char *action, struct json_t *details);

/*
 * The thread that appends what is spooled.  If "audit" is off, it ends once it
 * has recorded that.
 */
struct audit_writer *audit_writer_start(struct server *);
void audit_writer_stop(struct audit_writer **);

#endif
