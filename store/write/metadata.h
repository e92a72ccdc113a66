/*
 * metadata - events that tell the server how to treat streams: metadata, and
 * the events of $settings.
 *
 * If such an event were not understood, a stream might be open that it was
 * meant to close.  So one whose access lists cannot be read is not written,
 * neither by an append nor by an import; nor by an append one that has such a
 * list without effect, as under "$ACL".  Stores from before hold such.
 *
 * Other errors in metadata, and invalid stream policies, are refused only by
 * Rill's own rules for appends.
 */
#ifndef STORE_WRITE_METADATA_H
#define STORE_WRITE_METADATA_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/slice.h"

struct append;
struct new_event;

/*
 * Whether the ith event may be appended.  True for each stream that holds no
 * such events.
 */
bool metadata_fits(const struct append *, size_t i);

/* The same for one that comes from another store, as it was there. */
bool metadata_is_usable(struct slice stream, const struct new_event *);

/*
 * Add to the text what is wrong with an event that is not usable, or does not
 * fit, as the end of a sentence: "line 1, column 3 of the metadata: ...",
 * without a full stop.
 */
void metadata_explain(
    struct buf *, struct slice stream, const struct new_event *);
void metadata_explain_unfit(struct buf *, const struct append *, size_t i);

#endif
