#include "config.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/logging/log.h"
#include "store/bdb/env_log.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/events/event_record.h"
#include "tests/unit/fixtures/store.h"

/* So many transactions leave few log files behind. */
#define TIDY_EVERY 8192

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void *fixture;
static struct page *page;

static void
remove_fixture(void)
{
	page_free(&page);
	fixture_env_teardown(&fixture);
}

int
LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	assert(fixture_env_setup(&fixture) == 0);
	log_init("fuzz", LOG_LEVEL_ERROR + 1);
	page = page_new();
	atexit(remove_fixture);
	return 0;
}

static void
touch(struct slice s)
{
	static volatile char sum;
	size_t i;

	for (i = 0; i < s.n; i++)
		sum = (char)(sum + s.p[i]);
}

/* A record that decodes is the one that is made of its parts. */
static void
check_event(struct slice record)
{
	struct event ev;

	if (event_decode(&ev, record) != ERR_OK)
		return;
	touch(ev.type);
	touch(ev.data);
	touch(ev.metadata);
	assert(event_record_size(&ev) == record.n);
}

/* A key that is read is the only one of its event. */
static void
check_key(struct slice key)
{
	unsigned char again[EVENT_KEY_MOST];
	uint64_t stream_id;
	int64_t number;

	if (event_key_read(key, &stream_id, &number) != ERR_OK)
		return;
	assert(slice_eq(
	    slice(again, event_key_put(again, stream_id, number)), key));
}

static void
check_settings(struct slice record)
{
	unsigned char again[SETTINGS_MAX_SIZE];
	struct settings s;

	if (settings_decode(&s, record) != ERR_OK)
		return;
	touch(s.acl);
	if (s.acl.n > SETTINGS_MAX_ACL)
		return;
	assert(slice_eq(slice(again, settings_encode(again, &s)), record));
}

/* As a damaged disk might give it back: the value of a key of each table. */
static void
read_streams(struct txn *tx, struct slice value)
{
	struct stream_record s;
	enum err e;

	if (tbl_put(tx, TABLE_STREAMS, slice_str("s"), value) != ERR_OK)
		return;
	e = tbl_streams_get(tx, slice_str("s"), &s);
	assert(e == ERR_OK || e == ERR_CORRUPT);
	if (e == ERR_OK)
		touch(s.settings.acl);
}

static void
read_positions(struct txn *tx, struct slice value)
{
	const struct slice key = slice("\1\0", 2); /* stream 1, from number 0 */
	const struct events_range all = {.stream_id = 1, .to = INT64_MAX};
	struct id_row last = {0}, ids[EVENT_IDS_IN_ROW];
	size_t n = EVENT_IDS_IN_ROW;
	enum err e;

	if (tbl_put(tx, TABLE_POSITIONS, key, value) != ERR_OK)
		return;
	page_reset(page);
	e = tbl_events_read(tx, page, &all);
	assert((e == ERR_OK && page_count(page) == 0) || e == ERR_CORRUPT);
	assert(tbl_event_ids_read(tx, &last, ids, &n) == e);
}

static void
read_log(struct txn *tx)
{
	struct all_row rows[4];
	size_t n = 4;
	enum err e = tbl_all_read(tx, 0, rows, &n);

	assert(e == ERR_OK || e == ERR_CORRUPT);
	n = 4;
	e = tbl_all_read_back(tx, UINT64_MAX, rows, &n);
	assert(e == ERR_OK || e == ERR_CORRUPT);
}

static void
read_open_row(struct txn *tx, struct slice value)
{
	if (tbl_put(tx, TABLE_OPEN_SEGMENT, slice_str("\77"), value) == ERR_OK)
		read_log(tx);
}

static void
read_tail(struct txn *tx, struct slice records)
{
	const struct open_row row = {
	    .last = 63, .tail_bytes = records.n, .records = records};

	if (records.n > 0 && tbl_open_segment_put(tx, &row) == ERR_OK)
		read_log(tx);
}

static void
apply_write_set(struct txn *tx, struct slice rows)
{
	if (write_set_apply(tx, rows) == ERR_OK)
		read_log(tx);
}

struct trial {
	void (*use)(struct txn *, struct slice);
	struct slice input;
};

/* Nothing of it stays. */
static enum err
run_trial(struct txn *tx, void *arg)
{
	const struct trial *trial = arg;

	trial->use(tx, trial->input);
	return ERR_INVALID;
}

static void
tidy(void)
{
	struct fixture *f = fixture;
	static unsigned int count;
	const struct env_log_need nobody = {0};
	unsigned int removed;

	if (++count % TIDY_EVERY != 0)
		return;
	assert(env_checkpoint(f->env, 0) == ERR_OK);
	assert(env_remove_logs(f->env, &nobody, &removed) == ERR_OK);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice record = slice(n == 0 ? "" : (const char *)data, n);
	static void (*const uses[])(struct txn *, struct slice) = {read_streams,
	    read_positions, read_open_row, read_tail, apply_write_set};
	size_t i;
	enum err e;

	check_event(record);
	check_key(record);
	check_settings(record);
	for (i = 0; i < ARRAY_SIZE(uses); i++) {
		e = fixture_run(fixture, TXN_WRITE, run_trial,
		    &(struct trial){uses[i], record});
		assert(e == ERR_INVALID);
	}
	tidy();
	return 0;
}
