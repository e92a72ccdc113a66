/*
 * folder - which files of a KurrentDB data folder make up its log, and where
 * that log ends.
 *
 * A chunk's file is named chunk-NUMBER.VERSION.  The highest version counts,
 * unless an earlier, merged chunk covers the number.  Writes are acknowledged
 * only below the position in writer.chk.  If truncate.chk has a position, the
 * server would discard all that follows it.
 *
 * A full disk can leave writer.chk beyond what reached the file.  The log then
 * ends with its last whole record, but not before chaser.chk: the server has
 * read all below that, and may have acknowledged it.
 */
#ifndef MIGRATE_KURRENTDB_FOLDER_H
#define MIGRATE_KURRENTDB_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "migrate/kurrentdb/chunk.h"

struct folder {
	char *path;
	int64_t writer;       /* what writer.chk says */
	int64_t chaser;       /* what chaser.chk says; -1: nothing */
	uint64_t end;         /* of the log */
	uint64_t torn_bytes;  /* after the end, which hold no whole record */
	bool is_truncated;    /* the files may go on after the end */
	bool is_running;      /* its server may be */
	struct chunk *chunks; /* cover all positions below end, in order */
	size_t n;
};

/*
 * Read the checkpoints, and every chunk's header and footer.  ERR_UNAVAILABLE:
 * its server is running.  ERR_INVALID: it is no such folder, or is incomplete,
 * damaged or in an unknown format.  ERR_IO.  Close it after a failure too.
 */
bool folder_open(struct folder *, const char *path, struct folder_error *);
void folder_close(struct folder *);

/*
 * The same while its server may run.  It takes no lock.  The log ends no later
 * than the limit, which must not be inside a record.
 * The server may delete any of the files afterwards.
 */
bool folder_open_running(
    struct folder *, const char *path, uint64_t limit, struct folder_error *);

/* Whether a later listing still begins with the same chunk files. */
bool folder_keeps_chunks(const struct folder *, const struct folder *later);

/* The index of the chunk that covers a position; n if there is none. */
size_t folder_find(const struct folder *, uint64_t position);

/* ERR_UNAVAILABLE: a server has written to it since folder_open(). */
bool folder_check_unchanged(const struct folder *, struct folder_error *);

#endif
