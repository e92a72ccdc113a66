/*
 * scope - what is compared, and what all parts of a comparison share.
 */
#ifndef MIGRATE_COMPARISON_SCOPE_H
#define MIGRATE_COMPARISON_SCOPE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparison.h"
#include "migrate/comparison/findings.h"
#include "migrate/context.h"
#include "migrate/numbering/links.h"
#include "migrate/selection.h"
#include "store/process/transaction.h"

struct scope {
	const struct migrate_context *context;
	struct selection selection;
	enum comparison_kind kind;
	struct migrate_links links; /* as of the last page */
	bool is_peer_rill;          /* likewise */
	struct findings findings;

	/*
	 * The store may be in use.  A stream that the peer lacks then counts
	 * only if it was moved in, or written from position copied_from on.
	 */
	bool is_shared;
	uint64_t copied_from;
	struct buf seen; /* then a bit for each stream id that the peer has */
	bool has_own_streams; /* that did not count */

	/*
	 * Where both logs ended when the first sweep began: an offset there,
	 * and a position here.  A later scavenge or erasure may have changed
	 * what has been compared, and then a review is needed.
	 */
	uint64_t began_there, began_here;
	bool needs_review;

	/* Else a later listing of all metadata has those streams checked. */
	bool suspects_metadata;
};

/* As transaction_read(), and a failure is reported. */
static inline enum err
scope_read(const struct scope *s, transaction_f *body, void *arg)
{
	const enum err e = transaction_read(s->context->store, body, arg);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

static inline bool
scope_is_mirrored(const struct scope *s)
{
	return s->kind == COMPARE_MIRRORED;
}

/* Without a server to ask, the log alone decides. */
static inline bool
scope_is_folder(const struct scope *s)
{
	return s->context->folder != NULL;
}

static inline bool
scope_has_seen(const struct scope *s, uint64_t stream_id)
{
	return stream_id / 8 < s->seen.n &&
	       (s->seen.p[stream_id / 8] & 1 << stream_id % 8) != 0;
}

#endif
