/*
 * anonymous - where callers who are not signed in may go, by the settings
 * "sign_in" and "permissions".  ACLs decide the rest.
 */
#ifndef FCGI_WORKER_ANONYMOUS_H
#define FCGI_WORKER_ANONYMOUS_H

#include <stdbool.h>

struct request;

/*
 * Call this after auth_check().  route is the path in the table of the
 * request's protocol; empty: it has none.  Fails with ERR_DENIED.  A call whose
 * messages are answered one by one goes on instead, as identity_barred().
 */
bool anonymous_check(struct request *, const char *route);

#endif
