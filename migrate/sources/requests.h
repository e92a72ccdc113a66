/*
 * requests - what another server is asked beside its $all, by gRPC or by HTTP,
 * as the connection's address says.
 *
 * Documents are those of the HTTP API either way, and the caller drops them.
 * Failures are reported only where stated.
 */
#ifndef MIGRATE_SOURCES_REQUESTS_H
#define MIGRATE_SOURCES_REQUESTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/node_client/http.h"

/* How long a server that fails is asked again. */
#define REMOTE_TIMEOUT_MS 10000

/* A stream that nobody writes, to see who may read one without a list. */
#define REMOTE_PROBE_STREAM "rillctl-looks-who-may-read"

/*
 * Whether it refuses, or does not answer, a client that has neither an account
 * nor a certificate.
 */
bool remote_requires_login(const struct ctl_http *);

/* Whether such a client may read even a system stream, as with --insecure. */
bool remote_is_open(const struct ctl_http *);

/* Whether it is KurrentDB, or Event Store from version 20 on. */
bool remote_is_kurrentdb(struct ctl_http *);

/* The data of a stream's newest event; NULL: there is none to be had. */
struct json_t *remote_newest(struct ctl_http *, const char *stream);

/*
 * Which event a link leads to: target gets NUMBER@STREAM.  ERR_NO_EVENT: none,
 * or not any more.  Else as ctl_http_call(); failures are reported.
 */
enum err remote_link(
    struct ctl_http *, struct slice stream, int64_t number, struct buf *target);

/* An array of objects with a "name"; NULL: it runs none, or lists none. */
struct json_t *remote_projections(struct ctl_http *);

/*
 * The consumer groups, an array of objects with "eventStreamId", "groupName"
 * and "connectionCount"; over gRPC, "isCaughtUp" says that no message is
 * waiting. ERR_NO_STREAM: the server offers no list.  Else as ctl_http_call();
 * call says why it failed.
 */
enum err remote_groups(
    struct ctl_http *, struct ctl_call *, struct json_t **, int64_t timeout_ms);

/* One of them with its "config" and its progress; NULL: not available. */
struct json_t *remote_group(struct ctl_http *, struct json_t *listed);

/*
 * Have a Rill pass on its groups as lines of an export.  ERR_IO: on_line has
 * returned false.  ERR_NO_STREAM: it is no Rill.  Else as ctl_http_call();
 * failures are reported.
 */
enum err remote_exported_groups(
    struct ctl_http *, ctl_http_line_f *on_line, void *arg);

#endif
