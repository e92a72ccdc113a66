/*
 * group_info - what a gRPC client is told of consumer groups.
 */
#ifndef FCGI_GRPC_GROUP_INFO_H
#define FCGI_GRPC_GROUP_INFO_H

struct buf;
struct clients_list;
struct status;

/*
 * Begin a message that tells of groups, add them, with their consumers among
 * these clients, and end it.  It answers who asked for one as well as who asked
 * for a list.
 */
void group_info_begin(struct buf *);
void group_info_add(
    struct buf *, const struct status *, const struct clients_list *);
void group_info_end(struct buf *);

#endif
