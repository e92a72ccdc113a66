/*
 * append_list - the document of a request that appends to several streams.
 *
 * docs/api/several-streams.md has its members.
 */
#ifndef FCGI_HTTP_APPEND_LIST_H
#define FCGI_HTTP_APPEND_LIST_H

#include "store/base/buf.h"
#include "store/base/err.h"
#include "store/subscriptions/change.h"

struct body;

/* Starts as all zero. */
struct append_list {
	struct append *appends; /* linked, in the order of the document */
	struct task *tasks;     /* linked; the messages that are answered for */
	struct buf names;       /* of their streams, and of groups */
};

/*
 * Read the document.  The events go into the body, which must stay as it is for
 * as long as the appends are used; the text need not.
 * ERR_INVALID, ERR_TOO_LARGE: the body's reason and why say more.
 * ERR_NO_MEMORY.
 */
enum err append_list_read(
    struct append_list *, struct body *, struct slice text);
void append_list_fini(struct append_list *);

#endif
