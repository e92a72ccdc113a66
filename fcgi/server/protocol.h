/*
 * protocol - what the server needs from the protocol that a request speaks.
 *
 * fcgi/worker picks one for each request.  The server calls it only through
 * this table.
 */
#ifndef FCGI_SERVER_PROTOCOL_H
#define FCGI_SERVER_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>

#include "fcgi/server/reply.h"

struct request;

/* What a handler waits for; its thread then gives others their turn. */
enum handler_need {
	HANDLER_READS,   /* nothing, as long as the store is open */
	HANDLER_APPENDS, /* the same, where appends can be suspended */
	HANDLER_WAITS    /* the disk, or the master */
};

/*
 * Who may call a route, in its row.  Whoever has signed in reaches every
 * handler, which checks roles and ACLs; so this is about anonymous callers.
 */
enum route_callers {
	CALLERS_USUAL,     /* anybody, unless "sign_in" is "required" */
	CALLERS_ANY,       /* probes, and what is asked before signing in */
	CALLERS_GOSSIP,    /* as "anonymous_gossip" says */
	CALLERS_STREAMS,   /* "anonymous_access" can open it as "streams" */
	CALLERS_ENDPOINTS, /* or as "endpoints" */
	/*
	 * The same, and it reports on a node that cannot check credentials:
	 * the caller is then identity_barred().
	 */
	CALLERS_MONITORS,
	CALLERS_ACCOUNTS /* nobody, if "permissions" is "kurrentdb" */
};

enum received {
	RECEIVED_MESSAGE,
	RECEIVED_NOTHING, /* no complete message has arrived yet */
	RECEIVED_END,     /* the client has sent its last one, or has gone */
	RECEIVED_FAILURE  /* the request has failed */
};

struct protocol {
	/*
	 * Complete the reply after the handler has returned.  A failure that is
	 * not yet reported is reported here.
	 */
	void (*finish)(struct request *);
	/*
	 * Count the request and print its reply, to request->out.  Called once:
	 * for a streamed reply, before the first piece.
	 */
	struct answer (*print)(struct request *);
	/*
	 * Whether the request may be suspended, and so needs its credentials
	 * again.
	 */
	bool (*may_wait)(const struct request *);

	/*
	 * A protocol of remote procedure calls sends its reply in chunks that
	 * end with trailers.  Only it has the functions below.
	 */
	bool is_rpc;
	/* Before each piece of a streamed reply: compress it, if wanted. */
	void (*compress)(struct request *);
	void (*print_trailers)(const struct request *, struct buf *);
	/*
	 * Read the next message of a duplex call, without waiting.  It is
	 * borrowed until the next call, and may be in the request's body.  One
	 * longer than max bytes is a failure, whose limit is max.  A message
	 * that caused a failure is still the next one.
	 */
	enum received (*receive)(struct request *, size_t max, struct slice *);
	/*
	 * The first bytes of the next message, borrowed likewise.  Returns its
	 * length as it is sent; 0: they have not arrived.
	 */
	size_t (*peek)(struct request *, struct slice *head);
	/* After peek(): drop that message, even what has yet to arrive. */
	void (*skip)(struct request *);
};

#endif
