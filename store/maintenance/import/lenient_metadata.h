/*
 * lenient_metadata - metadata and $settings that KurrentDB reads unlike Rill.
 *
 * KurrentDB stores any such document.  It reads more than JSON, and ignores the
 * whole document if a setting has a value of the wrong type, null included.
 */
#ifndef STORE_MAINTENANCE_IMPORT_LENIENT_METADATA_H
#define STORE_MAINTENANCE_IMPORT_LENIENT_METADATA_H

struct buf;
struct event_line;

/*
 * Give an event of KurrentDB the effect that it had there, if Rill would give
 * it another.  Metadata that was ignored keeps its bytes and gets
 * EVENT_IGNORED; anything else is rewritten into memory, which the caller
 * frees.  A document whose effect is unknown, or beyond Rill's limits, is left
 * for metadata_is_usable() to check.
 *
 * Returns what was done, as the end of a sentence about the event; NULL:
 * nothing.
 */
const char *lenient_metadata_adapt(struct event_line *, struct buf *memory);

#endif
