/*
 * receiver - one request of a copy, and the files that come in reply.
 */
#ifndef CLUSTER_AGENT_COPY_RECEIVER_H
#define CLUSTER_AGENT_COPY_RECEIVER_H

#include "protocol/requests.pb-c.h"
#include "store/bdb/segments/segment_array.h"
#include "store/process/ipc/control.h"

/* A segment's name until all of it is on the disk. */
#define COPY_DRAFT "draft"

/* A member that is asked. */
struct copy_source {
	struct channel *channel;
	const char *folder;            /* that the files go to */
	bool sends_tables;             /* or else they are refused */
	uint64_t min_bytes, max_bytes; /* for a CHECK */
	int64_t timeout_ms;            /* of silence */
	bool (*proceed)(void *arg);    /* asked several times a second */
	void *arg;

	/* What it has sent. */
	struct segment_array segments; /* its last list; the caller frees it */
	uint64_t expected_table_bytes;
	uint64_t table_bytes;       /* so far, with the log */
	char why[CONTROL_WHY_SIZE]; /* if it refused the last request */
};

/*
 * Ask for a part; the segment is NULL unless that is one.  The files are then
 * on the disk, but their names may not be.  Returns 0, or ENOMSG if the member
 * has refused.  After any other errno the channel is of no more use. ECANCELED:
 * proceed returned false.  EPROTO: the reply is malformed.
 */
int copy_receiver_ask(
    struct copy_source *, Pb__CopyRequest__Part, const struct segment *);

#endif
