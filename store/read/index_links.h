/*
 * index_links - the links of indexes, as entries of $all.
 *
 * KurrentDB writes the links of $ce-, $et- and so on into $all, and clients
 * select them there by a prefix such as $et-.  Rill does not store them, so it
 * looks them up for a filter that names them.  A link has the position of the
 * event that it stands for, and a position shows only one entry.
 */
#ifndef STORE_READ_INDEX_LINKS_H
#define STORE_READ_INDEX_LINKS_H

#include <stdbool.h>

#include "lib/err.h"

struct all_row;
struct filter;
struct index_links;
struct page;
struct source;
struct txn;

/* Whether a filter names such links. */
bool index_links_are_wanted(const struct filter *);

/*
 * Begin a walk through the open source $all, which is borrowed.  *links is NULL
 * if its filter names no such links, or on failure.  ERR_BEHIND: one of the
 * indexes is not complete.
 */
enum err index_links_new(
    struct txn *, const struct source *, struct index_links **links);
void index_links_free(struct index_links **);

/*
 * Add the first link to this row's event that the filter accepts, unresolved.
 * ERR_NO_EVENT: there is none that the reader may see.  Else as source_read().
 */
enum err index_links_add(
    struct index_links *, const struct all_row *, struct page *);

#endif
