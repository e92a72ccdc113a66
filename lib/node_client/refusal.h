/*
 * refusal - what to tell the user when a node refuses a request.
 */
#ifndef LIB_NODE_CLIENT_REFUSAL_H
#define LIB_NODE_CLIENT_REFUSAL_H

struct ctl_call;

/* What an HTTP status means, for a response that does not explain itself. */
const char *ctl_refusal_meaning(long status);

/*
 * Report a failed call.  subject is what it was about, such as `stream "a"`, or
 * NULL; it is left out where the connection or the node is at fault.
 */
void ctl_refusal_report(const struct ctl_call *, const char *subject);

#endif
