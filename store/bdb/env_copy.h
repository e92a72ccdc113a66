/*
 * env_copy - copying the tables and the log of an environment in use.
 */
#ifndef STORE_BDB_ENV_COPY_H
#define STORE_BDB_ENV_COPY_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/env.h"

/*
 * Copy pages of a table's file, from the byte at on.  Each page is whole, and
 * its checksum is verified.  The pages are of different moments.  Recovery
 * makes one state of them, from a log that starts at what env_copy_first_log()
 * said before the first call.  Nobody waits for the copy.  A later table that
 * the store lacks has the length 0.
 *
 * ERR_CORRUPT: the page behind the n bytes is damaged, which is logged.
 * ERR_RECOVERY, ERR_IO.
 */
struct env_pages {
	enum table table;
	uint64_t at;
	uint64_t end; /* the table's length; 0 until the first call sets it */
	char *bytes;
	size_t size; /* of bytes, a multiple of ENV_PAGE_BYTES */
	size_t n;    /* out: how many bytes were read */
};
enum err env_copy_pages(struct env *, struct env_pages *);

/*
 * An identifier of this store, which only its copies have as well, and the
 * store that it was converted from.  It runs a transaction.
 */
#define ENV_ID_SIZE 41 /* hexadecimal, with the NUL */
enum err env_copy_id(struct env *, char id[ENV_ID_SIZE]);

/*
 * The identifier comes from the file of TABLE_STREAMS.  If a purge is about to
 * rewrite that, store it first.  The errors of txn.h.
 */
enum err env_copy_keep_id(struct env *);

/* The first log file that recovery would need now. */
enum err env_copy_first_log(struct env *, uint32_t *file);

/*
 * Flush the log, and find its end: byte *bytes of file *file.  All that was
 * committed before the call is in front of it.
 */
enum err env_copy_log_end(struct env *, uint32_t *file, uint64_t *bytes);

#define ENV_LOG_NAME_SIZE 16 /* with the NUL */
void env_copy_log_name(char name[ENV_LOG_NAME_SIZE], uint32_t file);

#endif
