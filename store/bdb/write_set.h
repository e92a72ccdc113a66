/*
 * write_set - the puts and deletes of one transaction, in their order.
 *
 * This is what a cluster replicates.  Replicas apply the rows and know none of
 * the rules that made them.  Each row is
 *
 *   table 1 | is a delete 1 | key length 4 | value length 4 | key | value
 *
 * The rows say what has changed, not how a node stores it.  So they are the
 * same since release 0.4, whose Raft logs and nodes this version must
 * understand, and each node packs blocks and closes segments in its own time.
 */
#ifndef STORE_BDB_WRITE_SET_H
#define STORE_BDB_WRITE_SET_H

#include <stdbool.h>

#include "lib/buf.h"
#include "store/bdb/tables/schema.h"
#include "store/bdb/txn.h"

/* Two numbers name no table here, but the rows of tables/events.h. */
#define WRITE_SET_EVENTS ((enum table)1)
#define WRITE_SET_ALL    ((enum table)2)
#define WRITE_SET_TABLES 7

struct written_row {
	enum table table;
	bool is_delete;
	struct slice key, value; /* borrowed from the write set */
};

/* Add a row.  The buf remembers if memory runs out. */
void write_set_put(
    struct buf *, enum table, struct slice key, struct slice value);
void write_set_delete(struct buf *, enum table, struct slice key);

/*
 * Consume the first row of *rest.  False: there is none, or it is malformed;
 * only in the first case is *rest empty.
 */
bool write_set_next(struct slice *rest, struct written_row *);

/*
 * Call a function for each event that the rows append, until it fails.  No
 * table is needed: an append also writes its stream's record, which has the
 * name. ERR_CORRUPT: the rows are malformed.  ERR_NO_MEMORY.
 */
struct block_record;
typedef enum err write_set_event_f(void *arg, const struct block_record *);
enum err write_set_each_event(
    struct slice rows, write_set_event_f *, void *arg);

/*
 * Write the rows to the tables.  ERR_CORRUPT: they are malformed, or name a
 * table that this version lacks.  Else as tbl_put().
 */
enum err write_set_apply(struct txn *, struct slice rows);

/*
 * Run a body, add its write set to the buf, and change nothing.  The errors of
 * txn_run_once(); the buf remembers if memory runs out.
 */
enum err write_set_rehearse(struct env *, txn_body_f *, struct buf *rows);

#endif
