#include "config.h"

#include <ftw.h>
#include <stdio.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/log.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/groups/task.h"
#include "store/index/indexing.h"
#include "store/maintenance/upgrade.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/write/rows.h"
#include "tests/unit/fixture_store.h"

#define CACHE_BYTES (16u << 20)

void
fixture_make_dir(struct fixture *f)
{
	const char *tmp = getenv("TMPDIR");

	if (tmp == NULL || strlen(tmp) + 16 > sizeof(f->dir))
		tmp = "/tmp";
	snprintf(f->dir, sizeof(f->dir), "%s/rill.XXXXXX", tmp);
	assert_non_null(mkdtemp(f->dir));
}

static int
remove_found(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st, (void)at;
	if (kind == FTW_DP)
		rmdir(path);
	else
		unlink(path);
	return 0;
}

void
fixture_remove_dir(struct fixture *f)
{
	nftw(f->dir, remove_found, 4, FTW_DEPTH | FTW_PHYS);
}

static enum err
open_env(struct fixture *f, bool sync)
{
	struct env_options o = {.dir = f->dir,
	    .cache_bytes = CACHE_BYTES,
	    .recover = true,
	    .sync = sync};

	return env_open(&f->env, &o);
}

enum err
fixture_env_open(struct fixture *f)
{
	return open_env(f, true);
}

void
fixture_env_close(struct fixture *f)
{
	struct indexing *own = atomic_exchange(&f->indexing, NULL);

	env_close(&f->env);
	indexing_free(&own);
}

static int
setup(void **state, bool sync)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	log_init("test", LOG_LEVEL_ERROR);
	fixture_make_dir(f);
	*state = f;
	return open_env(f, sync) == ERR_OK ? 0 : -1;
}

int
fixture_env_setup(void **state)
{
	return setup(state, false);
}

int
fixture_env_setup_sync(void **state)
{
	return setup(state, true);
}

int
fixture_env_teardown(void **state)
{
	struct fixture *f = *state;

	fixture_env_close(f);
	fixture_remove_dir(f);
	free(f);
	return 0;
}

enum err
fixture_run(struct fixture *f, enum txn_kind kind, txn_body_f *body, void *arg)
{
	if (f->env != NULL)
		return txn_run_once(f->env, kind, body, arg);
	return kind == TXN_READ ? run_read(f->store, body, arg)
				: run_write(f->store, body, arg);
}

struct walk {
	struct source *source;
	struct source_walk *asked;
	struct page *page;
};

static enum err
open_and_read(struct txn *tx, void *arg)
{
	struct walk *w = arg;
	struct source_walk *asked = w->asked;
	enum err e = source_open(tx, w->source);

	page_reset(w->page);
	if (e == ERR_OK && asked->from < 0)
		asked->from = w->source->stream.last;
	return e == ERR_OK ? source_read(tx, w->source, asked, w->page) : e;
}

enum err
fixture_walk(struct fixture *f, struct source *s, struct source_walk *asked,
    struct page *pg)
{
	return fixture_run(
	    f, TXN_READ, open_and_read, &(struct walk){s, asked, pg});
}

struct request {
	const struct change *change;
	int64_t now;
	struct indexing *indexing;
};

/* What the writer does, for one request. */
static enum err
apply(struct txn *tx, void *arg)
{
	struct request *r = arg;
	struct rows rows = {.indexing = r->indexing};
	struct append_batch batch = {.rows = &rows, .now = r->now};
	uint64_t before;
	enum err e;

	if ((e = rows_begin(&rows, tx)) != ERR_OK)
		return e;
	before = rows.next.position;
	if ((e = change_apply(r->change, &batch)) != ERR_OK)
		return e;
	return rows.next.position == before ? ERR_OK : rows_end(&rows);
}

/* Who writes at the same time has one of its own. */
static enum err
write_in_env(struct fixture *f, struct request *r)
{
	struct indexing *own = NULL;
	enum err e;

	if (!f->without_indexes) {
		own = atomic_exchange(&f->indexing, NULL);
		r->indexing = own = own == NULL ? indexing_new() : own;
	}
	e = txn_run_once(f->env, TXN_WRITE, apply, r);
	if (e == ERR_OK && own != NULL)
		indexing_confirm(own);
	own = atomic_exchange(&f->indexing, own);
	indexing_free(&own);
	return e;
}

enum err
fixture_change(struct fixture *f, const struct change *c)
{
	struct request r = {c, f->now == 0 ? clock_now_ticks() : f->now, NULL};

	f->failure =
	    f->env == NULL ? submit_change(f->store, c) : write_in_env(f, &r);
	return f->failure == ERR_OK ? change_outcome(c) : f->failure;
}

enum err
fixture_write(struct fixture *f, struct append *a)
{
	enum err e = fixture_change(f, &(struct change){.appends = a});

	if (f->failure != ERR_OK)
		a->outcome = e;
	return e;
}

/* Write a batch of which everything but the events is in *a. */
static void
write_events(struct fixture *f, struct append *a, const struct event *evs)
{
	size_t i;

	a->events = xcalloc(a->n, sizeof(*a->events));
	for (i = 0; i < a->n; i++)
		assert_int_equal(
		    new_event_init(&a->events[i], &evs[i]), ERR_OK);
	fixture_write(f, a);
	for (i = 0; i < a->n; i++)
		new_event_fini(&a->events[i]);
	free(a->events);
	a->events = NULL;
}

struct append
fixture_post(
    struct fixture *f, const char *stream, int64_t expected, const char *ids)
{
	struct append a = {.stream = slice_str(stream),
	    .who = identity_server(),
	    .expected = expected,
	    .n = strlen(ids)};
	struct event *evs = xcalloc(a.n, sizeof(*evs));
	size_t i;

	for (i = 0; i < a.n; i++)
		evs[i] = (struct event){.id = fixture_id(ids[i]),
		    .flags = EVENT_DATA_IS_JSON,
		    .type = slice_str("test"),
		    .data = slice_str("{\"a\":1}")};
	write_events(f, &a, evs);
	free(evs);
	return a;
}

struct append
fixture_put(struct fixture *f, const char *stream, const struct event *ev)
{
	struct append a = {.stream = slice_str(stream),
	    .who = identity_server(),
	    .expected = EXPECT_ANY,
	    .n = 1};

	write_events(f, &a, ev);
	return a;
}

void
fixture_put_type(struct fixture *f, const char *stream, const char *type)
{
	struct event ev = {.type = slice_str(type), .data = slice_str("x")};

	guid_random(&ev.id);
	assert_int_equal(fixture_put(f, stream, &ev).outcome, ERR_OK);
}

void
fixture_put_link(struct fixture *f, const char *stream, const char *target)
{
	struct event ev = {.type = slice_str("$>"), .data = slice_str(target)};

	guid_random(&ev.id);
	assert_int_equal(fixture_put(f, stream, &ev).outcome, ERR_OK);
}

struct append
fixture_describe(struct fixture *f, const char *stream, const char *document)
{
	char *name = xasprintf("$$%s", stream);
	struct event ev = {.flags = EVENT_DATA_IS_JSON,
	    .type = slice_str("$metadata"),
	    .data = slice_str(document)};
	struct append a;

	guid_random(&ev.id);
	a = fixture_put(f, name, &ev);
	a.stream = slice("", 0);
	free(name);
	return a;
}

struct append
fixture_delete(struct fixture *f, const char *stream, enum append_kind kind,
    int64_t expected)
{
	struct append a = {.kind = kind,
	    .stream = slice_str(stream),
	    .who = identity_server(),
	    .expected = expected};

	guid_random(&a.deletion);
	fixture_write(f, &a);
	return a;
}

struct append
fixture_fill(struct fixture *f, const char *stream, size_t n, size_t size)
{
	struct append a = {.stream = slice_str(stream),
	    .who = identity_server(),
	    .expected = EXPECT_ANY,
	    .n = n};
	struct event *evs = xcalloc(n, sizeof(*evs));
	char *data = xmalloc(size);
	size_t i;

	memset(data, 'x', size);
	for (i = 0; i < n; i++) {
		evs[i].type = slice_str("fill");
		evs[i].data = slice(data, size);
		guid_random(&evs[i].id);
	}
	write_events(f, &a, evs);
	free(data);
	free(evs);
	return a;
}

struct guid
fixture_id(char name)
{
	struct guid id = {{0}};

	memset(id.b, 0x11, sizeof(id.b) - 1);
	id.b[sizeof(id.b) - 1] = (unsigned char)name;
	return id;
}

void
fixture_add_entry(struct page *pg, enum link_state link)
{
	struct entry *e;

	assert_int_equal(page_add(pg, &e), ERR_OK);
	e->stream = slice_str("s");
	e->event = (struct event){.number = 5,
	    .position = 77,
	    .created = 123456,
	    .id = fixture_id('e'),
	    .type = slice_str("t"),
	    .data = slice_str("3@r"),
	    .metadata = slice_str("m")};
	e->answer = fixture_id('q');
	e->link = link;
	if (link == LINK_NONE)
		return;
	e->target_stream = slice_str("r");
	e->target_number = 3;
	if (link == LINK_RESOLVED)
		e->target = (struct event){.number = 3,
		    .id = fixture_id('f'),
		    .type = slice_str("u"),
		    .data = slice_str("{}"),
		    .flags = EVENT_DATA_IS_JSON};
}

char
fixture_id_name(const struct guid *id)
{
	char name = (char)id->b[sizeof(id->b) - 1];
	struct guid named = fixture_id(name);

	return guid_cmp(id, &named) == 0 ? name : '*';
}

const char *
fixture_page_ids(struct fixture *f, struct page *pg)
{
	size_t i;

	assert_true(page_count(pg) < FIXTURE_IDS);
	for (i = 0; i < page_count(pg); i++)
		f->ids[i] = fixture_id_name(&page_entry(pg, i)->event.id);
	f->ids[i] = '\0';
	return f->ids;
}

struct reading {
	struct slice stream;
	struct stream_range range;
	struct page *page;
};

static enum err
read_raw(struct txn *tx, void *arg)
{
	struct reading *r = arg;
	struct stream_record record;
	struct events_range range = {0};
	enum err e;

	page_reset(r->page);
	e = tbl_streams_get(tx, r->stream, &record);
	if (e == ERR_NO_STREAM || (e == ERR_OK && record.last < 0))
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	range.stream_id = record.id;
	range.to = record.last;
	return tbl_events_read(tx, r->page, &range);
}

const char *
fixture_ids(struct fixture *f, const char *stream)
{
	struct reading r = {.stream = slice_str(stream), .page = page_new()};
	size_t i;

	assert_int_equal(fixture_run(f, TXN_READ, read_raw, &r), ERR_OK);
	for (i = 0; i < page_count(r.page); i++)
		assert_int_equal(page_entry(r.page, i)->event.number, i);
	fixture_page_ids(f, r.page);
	page_free(&r.page);
	return f->ids;
}

static enum err
read_shown(struct txn *tx, void *arg)
{
	struct reading *r = arg;
	struct stream s;
	enum err e;

	page_reset(r->page);
	if ((e = stream_lookup(tx, r->stream, &s)) != ERR_OK)
		return e;
	return stream_page(tx, &s, &r->range, r->page);
}

enum err
fixture_read(struct fixture *f, const char *stream, struct stream_range range,
    struct page *pg)
{
	struct reading r = {
	    .stream = slice_str(stream), .range = range, .page = pg};

	return fixture_run(f, TXN_READ, read_shown, &r);
}

enum err
fixture_all_back(struct txn *tx, uint64_t pos, size_t n, struct page *pg)
{
	struct stream_walk w = {.from = pos, .n = n, .is_back = true};

	return stream_walk(tx, &w, pg);
}

struct identity *
fixture_identity(const char *login, const char *group)
{
	struct slice groups[] = {slice_str(group == NULL ? "" : group)};
	struct identity_parts parts = {.login = slice_str(login),
	    .groups = groups,
	    .ngroups = group != NULL};
	struct identity *id;

	assert_int_equal(identity_new(&id, &parts), ERR_OK);
	return id;
}

static bool
go_on(void *arg, const struct upgrade *so_far)
{
	(void)arg;
	return so_far->position <= so_far->end;
}

void
fixture_upgrade(struct fixture *f)
{
	struct upgrade u = {.go_on = go_on};

	assert_int_equal(upgrade_run(f->env, &u), ERR_OK);
}

static enum err
read_end(struct txn *tx, void *arg)
{
	return stream_end(tx, arg);
}

uint64_t
fixture_end(struct fixture *f)
{
	uint64_t end = 0;

	assert_int_equal(fixture_run(f, TXN_READ, read_end, &end), ERR_OK);
	return end;
}

static void
show_fault(void *arg, const char *sentence)
{
	(void)arg;
	print_message("# %s\n", sentence);
}

uint64_t
fixture_faults(struct fixture *f)
{
	struct verify v = {.on_fault = show_fault};

	assert_int_equal(f->env != NULL ? verify_env(f->env, &v)
					: verify_store(f->store, &v),
	    ERR_OK);
	return v.faults;
}
