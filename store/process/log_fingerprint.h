/*
 * log_fingerprint - tells whether KurrentDB has changed its log.
 *
 * A fingerprint is a JSON object with a digest for each chunk and for the
 * checkpoints that say where the log ends.  Little of a chunk is read: its
 * header has a unique id, and its footer a checksum.  The open chunk has no
 * footer yet, so its last records count instead.  File times are ignored,
 * because copying a volume changes them.
 */
#ifndef STORE_PROCESS_LOG_FINGERPRINT_H
#define STORE_PROCESS_LOG_FINGERPRINT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

bool log_fingerprint_has_chunks(const char *folder);

/*
 * The caller releases it.  Only fingerprints that were taken with the same end
 * of the log can be compared.  An unreadable file gets null for its digest.
 */
json_t *log_fingerprint_take(const char *folder, uint64_t end);

/*
 * The name of a file that is new, changed or unreadable, which the caller
 * frees; or NULL.  Deleted files do not count.
 */
char *log_fingerprint_find_change(
    const json_t *before, const char *folder, uint64_t end);

#endif
