/*
 * selection - which events of another server are to be copied, and how.
 *
 * What that server keeps for itself stays there: its statistics, the state of
 * projections and groups, and the links that its projections write, in place of
 * which Rill has indexes.
 */
#ifndef MIGRATE_SELECTION_H
#define MIGRATE_SELECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/events/event_record.h"
#include "store/events/filter.h"

struct migrate_options;
struct event_counts;
struct event_page;
struct event_line;

/* The prefix of the streams that hold migrations' checkpoints. */
#define SELECTION_CHECKPOINTS "$migration-"

struct selection {
	struct filter filter; /* by streams and time */
	size_t max_event_bytes;
};

/*
 * Read --stream and --since.  False: one cannot be used, and standard error
 * says why.
 */
bool selection_read(struct selection *, const struct migrate_options *);

/*
 * Omit the events of a page that are not to be copied; returns how many.  ACLs,
 * accounts and other metadata are copied however old they are.  The counts,
 * unless NULL, get the reasons.
 */
uint64_t selection_filter(
    const struct selection *, struct event_page *, struct event_counts *);

/* Whether --stream admits this stream, or the one that it describes. */
bool selection_selects(const struct selection *, struct slice stream);

/* Whether a stream that is copied is named like those that never are. */
bool selection_looks_internal(struct slice stream);

/*
 * Whether this node may write to the stream by itself while events from
 * elsewhere come: an account when somebody signs in, $settings.  Those then
 * follow what it wrote.
 */
bool selection_yields(struct slice stream);

/*
 * Whether this node writes to the stream, or what comes is changed on the way:
 * these, $erasures, and a Rill's projections.  Then an event is the same if it
 * has the id.
 */
bool selection_shares(struct slice stream);

/* Whether Rill can hold the event.  False: *why is a sentence. */
bool selection_fits(const struct selection *, struct slice stream,
    const struct event *, const char **why);

#define ROLE_EVERYBODY "$all"
#define ROLE_ACCOUNTS  "$accounts" /* everybody who has signed in */

/*
 * From a server that lets nobody in without an account: of metadata whose
 * access list names everybody, the text with everybody who has signed in in
 * place of them; the caller frees it.  NULL: it is another event.
 */
char *selection_close_acl(const struct event_line *);

#endif
