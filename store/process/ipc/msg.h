/*
 * msg - what messages between nodes are made of.
 *
 * Private to forward_msg.  They begin with the version 1 and the kind 1.
 * Integers are big-endian; a part is its length 4 and so many bytes.
 */
#ifndef STORE_PROCESS_IPC_MSG_H
#define STORE_PROCESS_IPC_MSG_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct consumer_profile;
struct identity;
struct group_settings;

#define MSG_VERSION 2 /* a node that does not know it refuses */

/* The kinds. */
#define FORWARD_MSG       1
#define FORWARD_LIST      3
#define FORWARD_TASK      4
#define FORWARD_STATUS    5
#define FORWARD_BATCH     6
#define FORWARD_CONDITION 7
#define FORWARD_ERASURE   8

/* Whether a message is of this kind. */
bool msg_is(struct slice, unsigned char kind);

/* What stands for an outcome; errors of the inside are ERR_IO to others. */
unsigned char msg_outcome(enum err);
bool msg_read_outcome(unsigned char number, enum err *);

void msg_add_part(struct buf *, struct slice);
void msg_add_number(struct buf *, uint64_t); /* 8 bytes */
void msg_add_who(struct buf *, const struct identity *);
void msg_add_varints(struct buf *, const int64_t *, size_t n); /* varint.h */
void msg_add_settings(struct buf *, const struct group_settings *);
void msg_add_profile(struct buf *, const struct consumer_profile *);

/*
 * Read the next element, and advance *rest.  False: the message is cut short,
 * or is none of ours; *rest is then no use.
 */
bool msg_read(struct slice *rest, size_t n, struct slice *out);
bool msg_read_part(struct slice *rest, struct slice *out);
bool msg_read_number(struct slice *rest, int64_t *);
bool msg_read_who(struct slice *rest, struct identity **);
bool msg_read_settings(struct slice *rest, struct group_settings *);
bool msg_read_profile(struct slice *rest, struct consumer_profile *);

#endif
