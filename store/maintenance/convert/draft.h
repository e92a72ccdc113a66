/*
 * draft - the subfolder in which the new store is built, and how that store
 * takes the old one's place.
 *
 * dir is the data folder.  What returns an int returns 0 or an errno, and its
 * effect is on the disk.
 */
#ifndef STORE_MAINTENANCE_CONVERT_DRAFT_H
#define STORE_MAINTENANCE_CONVERT_DRAFT_H

#include <stdbool.h>
#include <stdint.h>

/* Make an empty draft for the old store, which is recovered and closed. */
int draft_begin(const char *dir);

/*
 * Whether there is a draft, and nobody has opened the old store since it was
 * begun.  The old release may have run, and taken appends.
 */
bool draft_is_current(const char *dir);

/* The size of its files. */
uint64_t draft_bytes(const char *dir);

/* There need not be one. */
int draft_remove(const char *dir);

/*
 * Put the draft, which is verified and closed, in the old store's place, or
 * finish doing so.  The old files are set aside, or deleted.
 */
int draft_install(const char *dir, bool keeps_old);

/* Whether that was interrupted, so that dir has neither store whole. */
bool draft_is_installing(const char *dir);

#endif
