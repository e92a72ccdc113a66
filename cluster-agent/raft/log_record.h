/*
 * log_record - an entry of the Raft log as bytes in a segment, and how a torn
 * write is told from damage.  It does no I/O.
 *
 *   mark 1 | checksum of the head 4 | offset 4 | length 4 | index 8 | term 8 |
 *   digest 8 | flushed 8 | commit 8 | type 1 | zero sectors 4 |
 *   checksum of the data 4 | mark 1 | data | mark 1
 *
 * Records are only ever written over zeros, so a torn one lacks bytes: the file
 * ends, or has zeros up to the end of a sector.  The marks, which are not zero,
 * and the count of the data's own zero sectors show that.  A bad record is
 * damaged if it lacks nothing, or if a later one says that it had been flushed.
 *
 * Legacy records are still read.  One of those counts as torn if it has zeros
 * where a torn write would leave them, unless one flipped bit explains it.
 *
 *   checksum 4 | length 4 | index 8 | term 8 | type 1 | data
 */
#ifndef CLUSTER_AGENT_RAFT_LOG_RECORD_H
#define CLUSTER_AGENT_RAFT_LOG_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster-agent/raft/log.h"
#include "lib/buf.h"
#include "lib/slice.h"

#define LOG_RECORD_OVERHEAD 64 /* bytes beside the data */

struct log_record {
	struct log_entry entry;
	uint64_t index;
	uint64_t flushed, commit; /* indexes when it was written; legacy: 0 */
	size_t offset, size;      /* in its segment */
};

/* Add a record to the buf, and set its size. */
void log_record_encode(struct log_record *, struct buf *);

/*
 * Whether the bytes begin with a whole record of this index and offset.  If so
 * the rest is filled in, with data that is borrowed from the bytes.
 */
bool log_record_decode(struct log_record *, struct slice bytes);

/* A walk through a segment.  The caller sets the first three members. */
struct log_scan {
	struct slice file;
	uint64_t applied; /* entries up to this one may be skipped */
	uint64_t index;   /* of the next record */
	size_t offset;    /* likewise */
	bool is_past_legacy;
};

enum log_scan_result {
	LOG_SCAN_RECORD,  /* the next one, filled in */
	LOG_SCAN_SKIPPED, /* over bad records of applied entries */
	/* These end the walk, and say what is at its offset. */
	LOG_SCAN_END,  /* only zeros, if anything */
	LOG_SCAN_TORN, /* a torn write, or bytes that never were a record */
	LOG_SCAN_DAMAGED
};

enum log_scan_result log_scan_next(struct log_scan *, struct log_record *);

#endif
