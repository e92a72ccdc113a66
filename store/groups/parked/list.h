/*
 * list - the messages that a group has parked, for those who inspect them one
 * by one.
 */
#ifndef STORE_GROUPS_PARKED_LIST_H
#define STORE_GROUPS_PARKED_LIST_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct entry;
struct identity;
struct txn;

struct parked_list {
	struct slice stream, name; /* of the group */
	const struct identity *who;
	int64_t from; /* a number in the parked stream */
	size_t n;     /* messages at most */

	/* As in struct status_query.  An entry is the link, resolved. */
	void (*begin)(void *arg);
	void (*each)(void *arg, const struct entry *);
	void *arg;

	int64_t next; /* out: where the next page starts; -1: there is none */
};

/*
 * A transaction_f that visits them, oldest first.  ERR_DENIED: the caller may
 * not read the parked stream.  ERR_NO_EVENT: there is no such group.
 */
enum err parked_list_read(struct txn *, void *list);

#endif
