/*
 * fixture_request - a request that has been received and awaits its reply.
 *
 * Layer: tests.  It is GET /s, on a server whose store no agent ever opens.
 */
#ifndef TESTS_UNIT_FIXTURE_REQUEST_H
#define TESTS_UNIT_FIXTURE_REQUEST_H

#include "fcgi/server/request.h"
#include "tests/unit/fixture_store.h"

/* Setup and teardown of a group. */
int fixture_server_setup(void **state);
int fixture_server_teardown(void **state);

/* There is one request at a time; it is valid until the next one begins. */
struct request *fixture_request_begin(const struct protocol *);

/*
 * End it as a worker does.  Returns all that the web server received, which is
 * valid until the next request begins.
 */
const char *fixture_request_end(struct request *);

#endif
