/*
 * documents - whether two events that configure something have the same effect,
 * although their bytes may differ.
 */
#ifndef MIGRATE_COMPARISON_DOCUMENTS_H
#define MIGRATE_COMPARISON_DOCUMENTS_H

#include <stdbool.h>
#include <stdint.h>

struct event;

/*
 * For metadata or $settings; NULL: there is none.  A $tb up to first_shown
 * hides nothing more.  A null or a number out of range counts as not given, and
 * a list that --closed has changed as the original.
 */
bool documents_same_metadata(
    const struct event *, const struct event *, int64_t first_shown);

/* Passwords are compared only if both have KurrentDB's kind of hash. */
bool documents_same_account(const struct event *, const struct event *);

/*
 * Whether the second is what AtomPub makes of the first: its JSON may be
 * printed anew, and the way back names the metadata that it drops.
 */
bool documents_same_by_atom(
    const struct event *sent, const struct event *arrived, bool compares_data);

#endif
