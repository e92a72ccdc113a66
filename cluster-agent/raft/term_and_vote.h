/*
 * term_and_vote - who this node is in Raft, and whom it voted for.
 *
 * The file DATA/raft/state has two slots with checksums.  Each state is written
 * to one, flushed, and then written to the other.  So whichever slot is torn or
 * damaged, the other has every vote that was given.  The file never grows, so a
 * full disk does not keep a node from voting.
 *
 * Legacy files have each state in one slot only, and count as damaged if either
 * is bad.  They are converted when they are opened.
 */
#ifndef CLUSTER_AGENT_RAFT_TERM_AND_VOTE_H
#define CLUSTER_AGENT_RAFT_TERM_AND_VOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct term_and_vote {
	uint64_t id;      /* random, never 0 */
	uint64_t cluster; /* that it is or was a member of; 0: none */
	bool is_member;   /* it has a log, and may have voted */
	bool is_joining;  /* it has yet to catch up with its cluster */
	uint64_t term, vote;

	int fd;
	uint64_t writes;
};

/*
 * Read the state from the Raft folder, or make both.  One bad slot is repaired.
 * ERR_CORRUPT: the state was lost, and is a new one now.  ERR_IO: logged.
 */
enum err term_and_vote_open(struct term_and_vote *, const char *folder);
void term_and_vote_close(struct term_and_vote *);

/* Returns when it is on the disk.  ERR_IO: logged. */
enum err term_and_vote_write(struct term_and_vote *);

/*
 * Become another node, which is no member.  Raft relies on a member never
 * forgetting a vote or an entry, so one that has must not come back.
 */
enum err term_and_vote_renew(struct term_and_vote *);

/* A random number for an id; never 0. */
uint64_t term_and_vote_new_id(void);

#endif
