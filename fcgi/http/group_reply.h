/*
 * group_reply - what is asked of consumer groups by those who look after them,
 * over HTTP and gRPC.
 */
#ifndef FCGI_HTTP_GROUP_REPLY_H
#define FCGI_HTTP_GROUP_REPLY_H

#include "fcgi/http/subscription_doc.h"
#include "store/base/err.h"

struct request;
struct task;

/*
 * Have a task carried out, all of it, for who asks.  Its group's stream and
 * name are the request's args.  Returns what came of it: see task.h and
 * submit_change().
 */
enum err managing_run(struct request *, struct task *);

/*
 * A message that has timed out once too often is parked when somebody looks.
 * Call this before reading a stream: it does so if that is a parked stream.
 */
void managing_settle(struct request *, struct slice stream);

/* Start a document about groups in the body of an HTTP reply. */
struct subscription_doc managing_document(struct request *);

/* Reply to a command with what managing_run() returned. */
void managing_reply(struct request *, enum err);

/* Reply to anything else that failed.  ERR_NO_EVENT: there is no such group. */
void managing_refuse(struct request *, enum err);

#endif
