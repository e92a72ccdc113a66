/*
 * pulse_msg - what the agents of a cluster tell each other all the time.
 *
 * The same message asks and answers:
 *
 *   version 1 | PULSE_MSG 1 | role 1 | flags 1 | generation 4 |
 *   position 8 | log file 4 | listen length 2 | listen
 *
 * flags: 1 a master: is_acked, any other node: follows; 2 wants_word.
 * After that version 2 has more, and whoever reads it passes over what is
 * behind that:
 *
 *   lease ms 4 | bound ms 4 | state 1 | [address 16 | port 2]
 *
 * state: 1 is_able; 2 address and port are there; others mean nothing yet.  An
 * older node gives a question of version 2 no answer, and is then asked in
 * version 1.
 */
#ifndef STORE_NODE_PULSE_MSG_H
#define STORE_NODE_PULSE_MSG_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/buf.h"
#include "store/base/conf_text.h"
#include "store/base/err.h"
#include "store/base/slice.h"
#include "store/node/role.h"

#define PULSE_MSG_FIRST  1 /* the version that all nodes know */
#define PULSE_MSG_LATEST 2
#define PULSE_MSG        2 /* the second byte; see msg.h */

/* Neither lease nor bound is longer. */
#define PULSE_MSG_MOST_MS 60000

/* An end of a TCP connection.  An IPv4 address is followed by zeros. */
struct pulse_end {
	unsigned char address[16];
	uint16_t port; /* 0: there is none */
};

struct pulse {
	enum role_kind role; /* the sender's */
	bool follows;      /* in an answer: whoever asked is its master, in that
			      generation, and it is none itself */
	bool wants_word;   /* a replica that does not know that it has all: the
			      library tells it with the master's next commit */
	bool is_acked;     /* in a master's question: all below its position is
			      on a quorum; never in an answer */
	uint32_t gen;      /* of the election that it knows of */
	uint64_t position; /* the next event's; of a master that knows what is
			      acked, the end of that */
	uint32_t log_file; /* in which its log ends */
	char listen[CONF_TEXT_MAX + 1]; /* who sends */

	/* What follows is 0 in version 1, but for is_able. */
	unsigned int version;
	uint32_t lease_ms; /* in a question: for how long the sender, if it is
			      master, relies on a yes */
	uint32_t bound_ms; /* in an answer: for how long another master may
			      still rely on a yes of the sender's */
	bool is_able;      /* the sender could be master: it has had all of the
			      store, and room for more; in version 1: it is a
			      replica that has all */
	struct pulse_end lifeline; /* in a master's question: its own end */
};

void pulse_msg_encode(struct buf *, const struct pulse *);

/* ERR_CORRUPT. */
enum err pulse_msg_decode(struct pulse *, struct slice);

/* Whether a message is meant to be one. */
bool pulse_msg_is(struct slice);

#endif
