/*
 * log_witness - whether a power failure came after the Raft log's last entry.
 *
 * An entry is flushed before it is committed, and the fact that it is committed
 * is not.  So a node that has lost its unflushed writes cannot tell whether its
 * last entries were acknowledged.  The file DATA/raft/witness shows that loss,
 * because it is written with each entry and each commit, and never flushed.
 *
 *   digest 8 | index 8 of the last entry | commit 8 | boot 8
 *
 * The kernel may have written it out between an entry and its commit, so after
 * a reboot it proves nothing, unless the node had stopped.  Within one boot, it
 * shows a disk that was detached.  A failure to write it, like damage, looks
 * like a power failure.
 */
#ifndef CLUSTER_AGENT_RAFT_LOG_WITNESS_H
#define CLUSTER_AGENT_RAFT_LOG_WITNESS_H

#include <stdint.h>

struct log_witness {
	uint64_t digest, index; /* of the log's last entry */
	uint64_t commit;
	uint64_t boot; /* from log_witness_boot(), or else: */
};

/* The node has stopped, so this witness is final, and holds in any boot. */
#define LOG_WITNESS_FINAL UINT64_MAX

/* A number that is new at each boot of the machine; 0 if /proc is hidden. */
uint64_t log_witness_boot(void);

/* All zero if the file is missing or short. */
struct log_witness log_witness_read(const char *folder);

/*
 * The last entry that may have been known to be committed, in a log that ends
 * as this says.
 */
uint64_t log_witness_last_in_doubt(const char *folder, struct log_witness end);

/* Write to the open file, unless fd is -1. */
void log_witness_write(int fd, struct log_witness);

#endif
