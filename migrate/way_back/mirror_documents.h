/*
 * mirror_documents - metadata and $settings, written so that they have the
 * effect on KurrentDB that they have here.
 *
 * KurrentDB ignores a whole document, with its ACL, for one null or one number
 * out of range.  Rill ignores only that member, so it is left out.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_DOCUMENTS_H
#define MIGRATE_WAY_BACK_MIRROR_DOCUMENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"

#define MIRROR_MAX_SECONDS INT64_C(922337203685) /* of .NET's TimeSpan */

/* All zero: none. */
struct document_changes {
	bool is_peer_closed; /* $all is written in place of $accounts */

	/* Of metadata. */
	struct slice acl; /* a valid one, in place of the document's */
	bool sets_truncation;
	int64_t truncate_before;
	bool drops_own_members; /* those of the application */
};

/*
 * Add a document that Rill accepts, or an empty text, with these changes.
 * False: it needs none, and its own bytes will do.
 */
bool mirror_print_metadata(
    struct buf *, struct slice document, const struct document_changes *);
bool mirror_print_settings(
    struct buf *, struct slice document, const struct document_changes *);

#endif
