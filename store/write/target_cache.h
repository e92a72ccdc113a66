/*
 * target_cache - the streams that one transaction writes to in turn.
 *
 * Reading and saving a stream's record for each event costs more than writing
 * the event.  Until it is saved here, the table has the old record.  Functions
 * return the errors of txn.h.
 */
#ifndef STORE_WRITE_TARGET_CACHE_H
#define STORE_WRITE_TARGET_CACHE_H

#include "lib/err.h"
#include "lib/slice.h"

#define TARGET_CACHE_SLOTS 8192 /* about 3 KiB for each that is used */

struct rows;
struct target;

/* All zero at first. */
struct target_cache {
	struct target *slots[TARGET_CACHE_SLOTS];
};

/* Drop everything without saving: before each try, and at the end. */
void target_cache_clear(struct target_cache *);

/* The target is valid until the next call; the name is borrowed for longer. */
enum err target_cache_get(
    struct target_cache *, struct rows *, struct slice name, struct target **);

/* Save one stream, if it is cached, or all.  Skips those without an id. */
enum err target_cache_save(
    struct target_cache *, struct rows *, struct slice name);
enum err target_cache_save_all(struct target_cache *, struct rows *);

#endif
