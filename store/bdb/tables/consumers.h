/*
 * consumers - who consumes a group.
 *
 * These rows are in the table of groups.h.  Their keys begin with
 * two NULs, where versions before 0.4 do not look:
 *
 *   0 0 2 | stream :: name                     struct consumer_list, as varints
 *   0 0 3 | stream :: name                     struct pins
 *   0 0 4 | stream :: name | NUL | assignee v  struct consumer_record
 *
 * An assignee is a number for whoever has a message.  From 1 to CONSUMERS_MAX
 * it is the slot of a consumer that is connected by gRPC or TCP.  Above that it
 * is an HTTP consumer.  Those never leave, so they share a fixed number of
 * rows, and a later one may take the row of an earlier one.
 *
 * The table has no snapshots, so a reader may find a slot whose row is gone.
 */
#ifndef STORE_BDB_TABLES_CONSUMERS_H
#define STORE_BDB_TABLES_CONSUMERS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/groups.h"

struct written_row;

#define CONSUMERS_MAX       10000
#define CONSUMER_MAX_BUFFER 4000 /* messages in flight */
#define PIN_BUCKETS         1024
#define CONSUMER_TIMINGS    14
#define CONSUMER_BATCH      100 /* messages in one delivery */

/* What a strategy needs to know of a connected consumer. */
struct consumer_slot {
	uint32_t number; /* as an assignee; it is reused */
	uint32_t buffer, in_flight;
	uint32_t reserved;  /* messages that wait for this consumer alone */
	int64_t collect_by; /* ms since 1970: until then; 0: there are none */
	bool is_stalled;    /* it left them, so no more are reserved for it */
};

struct consumer_list {
	struct consumer_slot *slots; /* oldest first; the owner frees them */
	size_t n;
	size_t turn; /* RoundRobin: the index that is next, modulo n */
};

/* For each bucket of streams its slot, in two bytes; 0: it has none yet. */
struct pins {
	unsigned char slots[PIN_BUCKETS][2];
};

enum consumer_protocol { CONSUMER_HTTP, CONSUMER_GRPC, CONSUMER_TCP };

/* Who a consumer is.  The texts are UTF-8, and may be empty. */
struct consumer_profile {
	int64_t token; /* see consumer_locks.h; for HTTP, the assignee */
	uint64_t node; /* role_node() where it is connected */
	enum consumer_protocol protocol;
	char from[64], login[204], name[128];
	bool has_timings;
	int64_t timings[CONSUMER_TIMINGS]; /* see consumer_timings.h */
};

/* A profile's bytes, and back.  False: they are malformed. */
#define CONSUMER_PROFILE_SIZE (2 * sizeof(struct consumer_profile))
size_t consumer_profile_encode(
    unsigned char out[CONSUMER_PROFILE_SIZE], const struct consumer_profile *);
bool consumer_profile_decode(struct consumer_profile *, struct slice);

struct consumer_record {
	struct consumer_profile profile;
	int64_t since; /* ms since 1970 */
	int64_t delivered;
	struct rate rate; /* of deliveries */
	/* No message below scan_from is pinned to it, in this pin_epoch. */
	int64_t scan_from, pin_epoch;
	/* Its last delivery: see struct task_consumer. */
	int64_t sequence, nplaces, places[CONSUMER_BATCH];
};

/* All that read return ERR_NO_EVENT if there is no row, or ERR_CORRUPT. */

/* The caller frees the slots in any case. */
enum err tbl_consumer_list_get(
    struct txn *, const struct group_key *, struct consumer_list *);
enum err tbl_consumer_list_put(
    struct txn *, const struct group_key *, const struct consumer_list *);

enum err tbl_pins_get(struct txn *, const struct group_key *, struct pins *);
enum err tbl_pins_put(
    struct txn *, const struct group_key *, const struct pins *);

/* To put NULL deletes the row. */
enum err tbl_consumers_get(struct txn *, const struct group_key *,
    uint32_t assignee, struct consumer_record *);
enum err tbl_consumers_put(struct txn *, const struct group_key *,
    uint32_t assignee, const struct consumer_record *);

/* Delete a group's rows of all three kinds. */
enum err tbl_consumers_clear(struct txn *, const struct group_key *);

/*
 * Have replicas wake whoever waits for a name (see wakeup.h) when they apply
 * this transaction.  Its write set gets the deletion of a key that never
 * exists, and tbl_consumers_woken() finds the name in that.
 */
void tbl_consumers_wake(struct txn *, struct slice name);
bool tbl_consumers_woken(const struct written_row *, struct slice *name);

#endif
