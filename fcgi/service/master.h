/*
 * master - requests that only the cluster's master may serve.
 */
#ifndef FCGI_SERVICE_MASTER_H
#define FCGI_SERVICE_MASTER_H

#include <stdbool.h>

struct request;
struct role_view;

/*
 * Whether another node is known to be the master.  If so, and the view is not
 * NULL, it gets that node's URL.
 */
bool master_is_elsewhere(const struct request *, struct role_view *);

/*
 * Fail with ERR_REDIRECT and the master's URL.  While no master is known, or
 * this node is just becoming it, fail with ERR_NO_MASTER.  Returns false.
 */
bool master_redirect(struct request *);

#endif
