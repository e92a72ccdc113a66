/*
 * group_reply - what the handlers of groups and of parked messages share.
 */
#ifndef FCGI_HTTP_ROUTES_GROUP_REPLY_H
#define FCGI_HTTP_ROUTES_GROUP_REPLY_H

#include "fcgi/http/formats/group_doc.h"
#include "lib/err.h"

struct request;
struct task;

/*
 * Execute a whole task with the caller's rights.  Its group's stream and name
 * are the request's args.  Returns its result: see task.h and submit_change().
 */
enum err group_reply_run(struct request *, struct task *);

/* Start a document about groups in the body of an HTTP reply. */
struct group_doc group_reply_document(struct request *);

/* Reply to a command with what group_reply_run() returned. */
void group_reply_result(struct request *, enum err);

/* Reply to anything else that failed.  ERR_NO_EVENT: there is no such group. */
void group_reply_error(struct request *, enum err);

#endif
