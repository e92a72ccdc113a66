/*
 * sending - events that go to the client as they are read, page by page.
 *
 * The reply is sent in pieces (see fcgi/server/streaming.h), at the pace of its
 * client. In between the request waits without a thread: for room, for its
 * turn, or for what comes.  Then its handler runs again.
 */
#ifndef FCGI_SERVICE_SENDING_H
#define FCGI_SERVICE_SENDING_H

#include <stdbool.h>

#include "fcgi/server/parking.h"

struct request;

/*
 * Whether a gRPC call may go on for as long as its client likes: the gateway
 * knows whether that lives.  False: the reply says why not.
 */
bool sending_has_place(struct request *, enum parking_kind);

/* One run of such a request; a handler's own state begins with it. */
struct sending {
	struct request *request; /* it has a place: see parking.h */
	bool ends;               /* with what there is; else more may come */

	/*
	 * Read what comes next to the request's page, and say whether that is
	 * all there is now, and whether the reader's place may be lost: see
	 * subscriber.h.  False: the reply says why not.
	 */
	bool (*read)(struct sending *);
	bool is_all, may_be_lost;

	/* Print it to the reply's body, which may stay empty. */
	void (*print)(struct sending *);
};

/* Have the first read done, as read() says. */
bool sending_read(struct sending *);

/* Print and send what was read, and go on until the request waits or ends. */
void sending_go_on(struct sending *);

#endif
