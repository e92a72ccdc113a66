/*
 * pass - a folder is copied in several passes, all but the last of them while
 * its server runs.
 *
 * Such a pass copies only the closed chunks, and leaves groups and projections
 * to the last.  The server may change a closed chunk afterwards: scavenging and
 * redaction replace its file, and a node that rejoins its cluster may truncate
 * it.  So the store keeps the checksum of each chunk with which it agrees
 * (store/bdb/move_ahead.h), and every pass compares it with the others.
 *
 * Checksums are taken before anything is read.  A chunk that is replaced during
 * one pass is therefore compared in the next.
 *
 * For any other migration these functions do nothing.  They report failures,
 * which are those of migrate_source_next() and transaction_write().
 */
#ifndef MIGRATE_AHEAD_PASS_H
#define MIGRATE_AHEAD_PASS_H

#include <stdbool.h>

#include "lib/err.h"

struct migration;

/*
 * Before the preflight: set the context's pass, and find what has changed.  It
 * writes nothing.  ERR_INVALID, also if the store has diverged.
 */
enum err ahead_pass_begin(struct migration *);

/* Before the copy.  ERR_INVALID: the store would not keep the positions. */
enum err ahead_pass_record(struct migration *);

/* After a complete copy: remove and redact what the server has. */
enum err ahead_pass_finish(struct migration *);

void ahead_pass_free(struct migration *);

#endif
