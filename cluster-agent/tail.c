#include "config.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "cluster-agent/tail.h"
#include "store/base/alloc.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/base/loop.h"
#include "store/base/page.h"
#include "store/bdb/group.h"
#include "store/bdb/tbl_counters.h"
#include "store/node/role.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/wakeup.h"
#include "store/node/writer.h"
#include "store/streams/stream.h"

#define LOOK_MS  3
#define SPEAK_MS 50  /* between two commits for replicas to see */
#define STRAY_MS 30  /* for the writer of a commit to have it confirmed */
#define FAILURES 200 /* in a row: the tables are opened wrongly */

/* Events that came since the last look; of more, nobody asks whose they are. */
#define MOST_READ  256
#define MOST_BYTES ((size_t)1 << 20)

struct tail {
	struct env *env;
	struct store *store;
	struct role *role;
	struct loop loop;
	atomic_bool failed, is_to_speak;
	atomic_ullong looks;
};

/* Where the store ended when it was looked at last. */
struct end {
	uint64_t position;
	bool was_masters;
	uint64_t tenure;
	bool all_were_woken; /* in this tenure, and since it was shut out */
	int64_t spoke_ms;
	uint64_t awaited; /* a position that was not acked at awaited_ms */
	int64_t awaited_ms;
};

/* The events from a position on. */
struct news {
	uint64_t from;
	size_t n;
	struct page *page;
};

static enum err
read_news(struct txn *tx, void *arg)
{
	struct news *news = arg;

	page_reset(news->page);
	return stream_all(tx, news->from, news->n, news->page);
}

/* False: it is not known which streams were written to. */
static bool
wake_their_readers(struct tail *t, uint64_t from, uint64_t to)
{
	struct news news = {from, (size_t)(to - from), page_new()};
	struct slice streams[MOST_READ];
	bool is_known;
	size_t i;

	page_limit(news.page, MOST_BYTES);
	is_known = run_read(t->store, read_news, &news) == ERR_OK &&
		   page_count(news.page) == news.n;
	for (i = 0; is_known && i < news.n; i++)
		streams[i] = page_entry(news.page, i)->stream;
	if (is_known)
		wakeup_bump(store_wakeup(t->store), streams, news.n);
	page_free(&news.page);
	return is_known;
}

/*
 * At first all: what was remembered of streams while this node was the master
 * holds until then (see lasting.h), and a new master may have had other events
 * at the same positions.  And all while nobody waits: to find out whose the new
 * events are takes a quarter of the time that it took to apply them.
 */
static void
wake_readers(struct tail *t, struct end *last, uint64_t position)
{
	struct role_view now;

	role_look(t->role, &now);
	if (now.tenure != last->tenure)
		last->all_were_woken = false;
	last->tenure = now.tenure;
	if (last->all_were_woken && wakeup_is_watched(store_wakeup(t->store)) &&
	    position > last->position &&
	    position - last->position <= MOST_READ &&
	    wake_their_readers(t, last->position, position))
		return;
	wakeup_bump_all(store_wakeup(t->store));
	last->all_were_woken = true;
}

/* Whether it is time for a commit that tail_speak() has asked for. */
static bool
has_to_speak(struct tail *t, struct end *last)
{
	int64_t now_ms = clock_mono_ms();

	if (now_ms - last->spoke_ms < SPEAK_MS ||
	    !atomic_exchange(&t->is_to_speak, false))
		return false;
	last->spoke_ms = now_ms;
	return true;
}

/*
 * Whether there are commits that nobody gets confirmed: those of an earlier
 * tenure, or of a worker that gave up.  A commit can be seen here while its
 * writer still waits for the replicas; one more would only be in its way.
 */
static bool
has_stray_commits(struct tail *t, struct end *last)
{
	uint64_t acked = role_acked(t->role);
	int64_t now_ms = clock_mono_ms();

	if (acked >= last->position)
		return false;
	if (acked >= last->awaited) {
		last->awaited = last->position;
		last->awaited_ms = now_ms;
	}
	return role_take_unconfirmed(t->role) || acked == 0 ||
	       now_ms - last->awaited_ms >= STRAY_MS;
}

/*
 * Read the next position, and tell everybody who wants to know it.  False: it
 * could not be read.  On a master, those who wait for events are woken by the
 * process that writes them.
 */
static bool
follow_end(struct tail *t, struct end *last)
{
	bool is_masters = role_is_master(t->role, NULL);
	struct counters counters;
	enum err e = run_read(t->store, tbl_counters_read, &counters);
	uint64_t position;

	if (e != ERR_OK)
		return e != ERR_IO && e != ERR_CORRUPT;
	position = counters.position;
	role_set_position(t->role, position);
	if (position != last->position && !(is_masters && last->was_masters))
		wake_readers(t, last, position);
	last->all_were_woken = last->all_were_woken && !is_masters;
	last->position = position;
	last->was_masters = is_masters;
	/* On a replica this does nothing. */
	if (has_to_speak(t, last) || has_stray_commits(t, last))
		writer_confirm(t->store);
	return true;
}

static void *
read_on(void *arg)
{
	struct tail *t = arg;
	unsigned int failures = 0;
	struct end last = {0};
	bool is_out;

	while (failures < FAILURES && loop_rest(&t->loop, LOOK_MS)) {
		atomic_fetch_add(&t->looks, 1);
		if (!(is_out = group_is_locked_out(t->env)))
			role_note_calm(t->role);
		if (is_out || !store_is_open(t->store))
			last.all_were_woken = false;
		else
			failures = follow_end(t, &last) ? 0 : failures + 1;
	}
	if (failures == FAILURES) {
		log_error("tail", "the tables cannot be read");
		atomic_store(&t->failed, true);
	}
	return NULL;
}

struct tail *
tail_start(struct env *env, struct store *store, struct role *role)
{
	struct tail *t = xcalloc(1, sizeof(*t));

	t->env = env;
	t->store = store;
	t->role = role;
	loop_start(&t->loop, read_on, t, "tail");
	return t;
}

void
tail_speak(struct tail *t)
{
	atomic_store(&t->is_to_speak, true);
}

bool
tail_has_failed(const struct tail *t)
{
	return atomic_load(&t->failed);
}

uint64_t
tail_looks(const struct tail *t)
{
	return atomic_load(&t->looks);
}

void
tail_stop(struct tail **tp)
{
	struct tail *t = *tp;

	if (t == NULL)
		return;
	loop_stop(&t->loop);
	free(t);
	*tp = NULL;
}
