/*
 * acl_history - what a scavenge leaves of events by which access is judged
 * later (store/access/own_rights.h), in rows of the table of indexes:
 *
 *   key     NUL | 119 | stream id 8 | the span's last number 8
 *   value   its first number v | that event's position v | $acl
 *
 * Neighbours with the same $acl share a row.  An event has none if a release
 * before 0.6 or another server has scavenged it.
 *
 * Errors are those of any call on a table, ERR_CORRUPT, and ERR_UNAVAILABLE if
 * the table is not there.
 */
#ifndef STORE_BDB_TABLES_ACL_HISTORY_H
#define STORE_BDB_TABLES_ACL_HISTORY_H

#include <stdint.h>

#include "lib/varint.h"
#include "store/bdb/txn.h"
#include "store/settings/stream.h"

struct event;

/* Consecutive events of a stream that all had one $acl. */
struct acl_span {
	int64_t first, last;
	uint64_t position; /* of the first */
	struct slice acl;  /* points into raw; empty: none */
	unsigned char raw[2 * VARINT_MOST + SETTINGS_MAX_ACL];
};

/* The span that has an event.  ERR_NO_EVENT: there is none. */
enum err tbl_acl_history_find(
    struct txn *, uint64_t stream_id, int64_t number, struct acl_span *);

/* Add an event, by its number and position, behind all that were added. */
enum err tbl_acl_history_add(
    struct txn *, uint64_t stream_id, const struct event *, struct slice acl);

#endif
