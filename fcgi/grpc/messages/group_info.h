/*
 * group_info - the status of consumer groups, for gRPC clients.
 */
#ifndef FCGI_GRPC_MESSAGES_GROUP_INFO_H
#define FCGI_GRPC_MESSAGES_GROUP_INFO_H

#include "lib/err.h"

struct buf;
struct status;

/* The first two are for a status_query, whose arg is the reply's body. */
void group_info_begin(void *buf);
enum err group_info_add(void *buf, const struct status *);
void group_info_end(struct buf *);

#endif
