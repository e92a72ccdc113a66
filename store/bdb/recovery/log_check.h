/*
 * log_check - whether the files of the transaction log are as the library
 * wrote them.
 *
 * A record has a checksum, and says where the record before it begins.
 * Recovery takes the first bad record of the last file for the end of the log,
 * and overwrites all that follows.  That is right after a torn write, which
 * nobody was told of, and loses acknowledged events after any other damage.
 *
 * A log file starts out as zeros, and a disk writes each sector whole.  So a
 * torn write leaves a sector that ends in zeros where a record should be. Valid
 * records may follow, since sectors reach the disk in any order.  A single
 * flipped bit is recognized by the checksum.  Wider damage is recognized if
 * the log was once flushed beyond it, which a later record or the flush mark
 * shows (flush_mark.h).
 */
#ifndef STORE_BDB_RECOVERY_LOG_CHECK_H
#define STORE_BDB_RECOVERY_LOG_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define LOG_CHECK_HEAD_BYTES  12 /* of a record */
#define LOG_CHECK_START_BYTES 24
#define LOG_CHECK_WHY_SIZE    600

/* All zero before the first file; keep has_last and last for the next one. */
struct log_check {
	bool has_last;         /* a record has been seen */
	uint32_t last;         /* where the last one begins */
	uint64_t end;          /* behind it; 0: this file has none yet */
	bool has_rows;         /* one of its records adds or removes a row */
	bool is_over;          /* nothing more is in this file */
	uint32_t before_first; /* where the file before has its last record */
	uint32_t needed_file;  /* the oldest that recovery needs; 0: unknown */

	/* The record that is being looked at. */
	unsigned char head[LOG_CHECK_HEAD_BYTES];
	size_t nhead;
	unsigned char start[LOG_CHECK_START_BYTES]; /* of its body */
	uint32_t left; /* bytes of it that are to come */
	uint32_t sum;
};

/*
 * Check a file's next bytes.  False: the record behind end is damaged, or does
 * not follow the one before it.  If the last records of a file are missing, the
 * next file's first record shows it; for the last file, compare end.
 */
bool log_check_records(struct log_check *, const void *bytes, size_t n);

/* The length of a valid record at this offset of a file; 0: none is there. */
size_t log_check_record_bytes(struct slice file, size_t at);

/*
 * Check that the log in dir, which nobody is writing, ends with its last record
 * or with a torn write.  ERR_CORRUPT, ERR_IO: why names the file, in a sentence
 * without a full stop.
 */
enum err log_check_end(const char *dir, char why[LOG_CHECK_WHY_SIZE]);

/*
 * The same for a log that was written in this folder.  It must also reach the
 * flush mark, and have no gap since its last checkpoint.
 */
enum err log_check_whole(const char *dir, char why[LOG_CHECK_WHY_SIZE]);

/*
 * Whether the log in dir has been used for more than creating tables.  One that
 * cannot be read counts as used.
 */
bool log_check_is_used(const char *dir);

#endif
