#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/maintenance/rewind/jump.h"
#include "tests/simulation/node/clients.h"
#include "tests/simulation/node/database.h"
#include "tests/simulation/observer.h"
#include "tests/simulation/statistics.h"
#include "tests/simulation/node/store_files.h"
#include "tests/simulation/world/replace.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/trace.h"

#define CLIENTS_PER_NODE 2
#define IDLE_PAUSE       (500 * MS)
#define STREAM_ID        1
#define ACCOUNT_EVENTS   4           /* that each new store begins with */
#define LARGE_BYTES      (300 << 10) /* more than one entry holds */

int64_t clients_max_pause = NEVER;

static void
expect_ok(enum err e)
{
	if (e != ERR_OK)
		trace_fail("a client's transaction failed: %s", err_text(e));
}

/* A txn_body_f.  A store that has nothing else still counts as unused. */
static enum err
create_accounts(struct txn *tx, void *unused)
{
	struct counters counters;

	expect_ok(tbl_counters_get_for_update(tx, &counters));
	if (counters.position > 0)
		return ERR_OK;
	counters.position = ACCOUNT_EVENTS;
	return tbl_counters_put(tx, &counters);
}

/* A position is a write's depth here, so a rebuild's entry leaves it as it is.
 */
static enum err
jump_in_place(struct txn *tx, void *unused)
{
	struct counters counters;

	expect_ok(tbl_counters_get_for_update(tx, &counters));
	return tbl_counters_put(tx, &counters);
}
REPLACE(jump_store, jump_in_place);

static struct write *
read_head(struct txn *tx)
{
	unsigned char id[4] = {0};

	tbl_get(tx, HEAD_TABLE, HEAD_KEY,
	    &(struct tbl_value){.value = id, .size = sizeof(id)});
	return history_find(be_get32(id));
}

/* Mostly short; some span sectors, and some of those hold only zeros. */
static struct slice
choose_data(void)
{
	static char data[LARGE_BYTES];
	const size_t n =
	    (size_t)random_magnitude(1, random_one_in(4) ? 2000 : 20);

	memset(data, (int)random_below(4), n);
	return slice(data, random_one_in(3000) ? LARGE_BYTES : n);
}

/* A txn_body_f, whose result is a struct write. */
static enum err
append_event(struct txn *tx, void *result)
{
	struct write *w = history_add(read_head(tx));
	const struct counters counters = {
	    .position = ACCOUNT_EVENTS + w->depth};
	struct stream_record stream;
	unsigned char id[4];

	if (w->depth == 1) {
		tbl_streams_init(&stream);
		stream.id = STREAM_ID;
		stream.last = 0;
		expect_ok(tbl_streams_put(tx, slice_str("orders"), &stream));
	}
	be_put32(id, w->id);
	expect_ok(tbl_put(tx, HEAD_TABLE, HEAD_KEY, slice(id, sizeof(id))));
	expect_ok(tbl_counters_put(tx, &counters));
	*(struct write **)result = w;
	return tbl_put(tx, TABLE_GROUPS, slice_str("data"), choose_data());
}

static void
append_once(struct node *n)
{
	struct write *w;

	if (txn_run_once(n->process.env, TXN_WRITE, append_event, &w) != ERR_OK)
		return;
	trace("acknowledges write %u, after %u", w->id, w->parent->id);
	statistics->writes++;
	observer_acknowledge(n, w);
}

static void *
run_client(void *node)
{
	struct node *n = node;

	for (;;) {
		thread_sleep(random_between(0, clients_max_pause == NEVER
						   ? IDLE_PAUSE
						   : clients_max_pause));
		if (node_role(n) != ROLE_MASTER)
			continue;
		if (node_head(n)->depth == 0)
			txn_run_once(
			    n->process.env, TXN_WRITE, create_accounts, NULL);
		while (clients_max_pause != NEVER && random_one_in(2))
			append_once(n);
	}
	return NULL;
}

void
clients_start(void)
{
	for (int i = 0; i < CLIENTS_PER_NODE; i++)
		thread_start(this_machine(), run_client, this_node());
}

void
clients_write_alone(struct disk *disk, int64_t count)
{
	struct file *log = store_files_open(disk->root);
	struct env *env = database_open(log);
	struct write *w;

	while (count-- > 0) {
		expect_ok(txn_run_once(env, TXN_WRITE_LOCAL, append_event, &w));
		w->must_survive = true;
	}
	disk_flush(log, log->nchanges);
}

/* To compare lone stores, the product looks up events.  They are in the tree.
 */

static enum err
find_event_before(struct txn *tx, uint64_t end, struct all_row *row, size_t *n)
{
	const struct write *w = read_head(tx);

	while (w->depth > 0 && ACCOUNT_EVENTS + w->depth > end)
		w = w->parent;
	*row =
	    (struct all_row){ACCOUNT_EVENTS + w->depth - 1, STREAM_ID, w->id};
	*n = 1;
	return ERR_OK;
}
REPLACE(tbl_all_read_back, find_event_before);

static enum err
find_creation_time(struct txn *tx, uint64_t stream, int64_t id, int64_t *ticks)
{
	*ticks = id;
	return ERR_OK;
}
REPLACE(tbl_events_created, find_creation_time);
