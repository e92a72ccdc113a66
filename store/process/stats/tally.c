#include "config.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "store/process/stats/tally.h"

#define WORDS      (sizeof(struct tally_sums) / sizeof(uint64_t))
#define WORD(name) (offsetof(struct tally_sums, name) / sizeof(uint64_t))

#define SLOT_WORDS  WORD(events_read)
#define OLDER_WORDS WORD(appends) /* of a slot and its extension */

/*
 * A peak has a word for each of the latest periods: the value, and above it the
 * low bits of the period's number.
 */
#define PERIOD_US  4000000
#define PERIODS    5
#define VALUE_BITS 40
#define VALUE_MASK ((UINT64_C(1) << VALUE_BITS) - 1)

/* Slots do not share cache lines. */
struct slot {
	_Alignas(128) _Atomic uint64_t words[SLOT_WORDS]; /* as in tally_sums */
	_Atomic int64_t gauges[TALLY_GAUGES];
	_Atomic int64_t pid;
};

_Static_assert(SLOT_WORDS == 68 && TALLY_GAUGES == 2, "a slot is as in 0.3");

struct extension {
	_Alignas(128) _Atomic uint64_t words[OLDER_WORDS - SLOT_WORDS];
	_Atomic int64_t open_calls;
	_Atomic uint64_t peaks[TALLY_PEAKS][PERIODS];
	_Atomic int64_t pid; /* not the slot's, if a process of 0.3 has that */

	/* In what is padding to a process before 0.6. */
	_Atomic int64_t open_commits, commit_begun_us, commit_ended_us;
	_Atomic uint64_t waits_ended, most_waiting, waiting_peak[PERIODS];
};

_Static_assert(sizeof(struct extension) == 896, "an extension is as in 0.4");

struct layout {
	struct slot slots[TALLY_SLOTS];
	struct extension extensions[TALLY_SLOTS];
	_Atomic uint64_t appends[TALLY_SLOTS][WORDS - OLDER_WORDS];
	_Atomic uint64_t last_commit_bytes, last_commit_us, most_appends;
};

struct tally {
	struct layout *file;
	struct slot *own;
	struct extension *extension; /* of that slot */
	int fd;                      /* has the lock of our slot */
};

const uint32_t tally_limits_us[TALLY_LIMITS] = {100, 250, 500, 1000, 2500, 5000,
    10000, 25000, 50000, 100000, 250000, 500000, 1000000, 2500000};

static void
take_extension(struct extension *x)
{
	size_t i, k;

	atomic_store(&x->open_calls, 0);
	for (i = 0; i < TALLY_PEAKS; i++)
		for (k = 0; k < PERIODS; k++)
			atomic_store(&x->peaks[i][k], 0);
	atomic_store(&x->open_commits, 0);
	atomic_store(&x->commit_ended_us, clock_mono_us());
	for (k = 0; k < PERIODS; k++)
		atomic_store(&x->waiting_peak[k], 0);
	atomic_store(&x->pid, getpid());
}

/* The lock of a slot is on the byte of its number. */
static void
take_slot(struct tally *t)
{
	struct flock lock;
	size_t i;

	for (i = 0; i < TALLY_SLOTS; i++) {
		lock = files_range(F_WRLCK, (off_t)i, 1);
		if (fcntl(t->fd, F_OFD_SETLK, &lock) == 0)
			break;
	}
	if (i == TALLY_SLOTS) {
		t->own = &t->file->slots[TALLY_SLOTS - 1];
		t->extension = &t->file->extensions[TALLY_SLOTS - 1];
		return;
	}
	t->own = &t->file->slots[i];
	t->extension = &t->file->extensions[i];
	take_extension(t->extension);
	for (i = 0; i < TALLY_GAUGES; i++)
		atomic_store(&t->own->gauges[i], 0);
	atomic_store(&t->own->pid, getpid());
}

enum err
tally_open(struct tally **out, const char *dir)
{
	int fd;
	struct layout *file = mapped_open(dir, DATA_TALLY, sizeof(*file), &fd);

	if (file == NULL)
		return ERR_IO;
	*out = xmalloc(sizeof(**out));
	**out = (struct tally){.file = file, .fd = fd};
	take_slot(*out);
	return ERR_OK;
}

void
tally_close(struct tally **tp)
{
	if (*tp == NULL)
		return;
	munmap((*tp)->file, sizeof(struct layout));
	close((*tp)->fd);
	free(*tp);
	*tp = NULL;
}

static _Atomic uint64_t *
find_word(struct layout *file, size_t slot, size_t word)
{
	if (word < SLOT_WORDS)
		return &file->slots[slot].words[word];
	if (word < OLDER_WORDS)
		return &file->extensions[slot].words[word - SLOT_WORDS];
	return &file->appends[slot][word - OLDER_WORDS];
}

static void
add_to(struct tally *t, size_t word, uint64_t n)
{
	atomic_fetch_add_explicit(
	    find_word(t->file, (size_t)(t->own - t->file->slots), word), n,
	    memory_order_relaxed);
}

void
tally_add(struct tally *t, enum tally_count count, uint64_t n)
{
	add_to(t, WORD(counts) + count, n);
}

void
tally_request(struct tally *t, enum tally_method method, enum tally_class class)
{
	add_to(t, WORD(requests) + method * TALLY_CLASSES + class, 1);
}

static size_t
bucket_of(uint64_t us)
{
	size_t bucket = 0;

	while (bucket < TALLY_LIMITS && us > tally_limits_us[bucket])
		bucket++;
	return bucket;
}

void
tally_time(struct tally *t, enum tally_timed timed, uint64_t us)
{
	add_to(
	    t, WORD(buckets) + timed * (TALLY_LIMITS + 1) + bucket_of(us), 1);
	add_to(t, WORD(timed_us) + timed, us);
}

void
tally_read(struct tally *t, uint64_t events, uint64_t bytes)
{
	add_to(t, WORD(events_read), events);
	add_to(t, WORD(bytes_read), bytes);
}

void
tally_begin_call(struct tally *t)
{
	atomic_fetch_add_explicit(
	    &t->extension->open_calls, 1, memory_order_relaxed);
}

void
tally_end_call(struct tally *t, enum tally_call end)
{
	atomic_fetch_sub_explicit(
	    &t->extension->open_calls, 1, memory_order_relaxed);
	if (end < TALLY_CALL_ENDS)
		add_to(t, WORD(calls) + end, 1);
}

/* To one of an array of struct tally_times that begins at a word. */
static void
add_time(struct tally *t, size_t word, size_t index, uint64_t us)
{
	word += index * sizeof(struct tally_times) / sizeof(uint64_t);
	add_to(t, word + bucket_of(us), 1);
	add_to(
	    t, word + offsetof(struct tally_times, us) / sizeof(uint64_t), us);
}

void
tally_time_call(
    struct tally *t, enum tally_timed timed, bool failed, uint64_t us)
{
	add_time(t, failed ? WORD(failed_calls) : WORD(good_calls), timed, us);
}

void
tally_append(struct tally *t, enum tally_protocol protocol,
    enum tally_result result, uint64_t us)
{
	add_time(t, WORD(appends), protocol * TALLY_RESULTS + result, us);
	if (result == TALLY_WRITTEN)
		tally_time(t, TALLY_APPEND, us);
}

void
tally_last_commit(
    struct tally *t, uint64_t appends, uint64_t bytes, uint64_t us)
{
	atomic_store(&t->file->last_commit_bytes, bytes);
	atomic_store(&t->file->last_commit_us, us);
	if (appends > atomic_load(&t->file->most_appends))
		atomic_store(&t->file->most_appends, appends);
}

/* 0 if the word is from another period. */
static uint64_t
value_in(uint64_t word, uint64_t period)
{
	return (word & ~VALUE_MASK) == period << VALUE_BITS ? word & VALUE_MASK
							    : 0;
}

static void
raise_peak(_Atomic uint64_t peak[PERIODS], uint64_t value, int64_t at_us)
{
	uint64_t period = (uint64_t)at_us / PERIOD_US;
	_Atomic uint64_t *word = &peak[period % PERIODS];
	uint64_t old = atomic_load_explicit(word, memory_order_relaxed);

	if (value > VALUE_MASK)
		value = VALUE_MASK;
	while (value_in(old, period) < value &&
	       !atomic_compare_exchange_weak(
		   word, &old, period << VALUE_BITS | value))
		continue;
}

void
tally_peak(struct tally *t, enum tally_peak peak, uint64_t value, int64_t at_us)
{
	raise_peak(t->extension->peaks[peak], value, at_us);
}

void
tally_move(struct tally *t, enum tally_gauge gauge, int64_t by)
{
	struct extension *x = t->extension;
	const uint64_t now =
	    (uint64_t)(by + atomic_fetch_add_explicit(&t->own->gauges[gauge],
				by, memory_order_relaxed));

	if (gauge != TALLY_WAITING)
		return;
	if (by < 0) {
		atomic_fetch_add(&x->waits_ended, (uint64_t)-by);
		return;
	}
	raise_peak(x->waiting_peak, now, clock_mono_us());
	if (now > atomic_load(&x->most_waiting))
		atomic_store(&x->most_waiting, now);
}

void
tally_begin_commit(struct tally *t, int64_t at_us)
{
	atomic_store(&t->extension->commit_begun_us, at_us);
	atomic_fetch_add(&t->extension->open_commits, 1);
}

void
tally_end_commit(struct tally *t, int64_t at_us)
{
	atomic_store(&t->extension->commit_ended_us, at_us);
	atomic_fetch_sub(&t->extension->open_commits, 1);
}

void
tally_sum(struct tally *t, struct tally_sums *sums)
{
	uint64_t words[WORDS] = {0};
	size_t i, k;

	for (i = 0; i < TALLY_SLOTS; i++)
		for (k = 0; k < WORDS; k++)
			words[k] += atomic_load_explicit(
			    find_word(t->file, i, k), memory_order_relaxed);
	memcpy(sums, words, sizeof(words));
}

/* F_OFD_GETLK does not report a lock of our own. */
static bool
is_alive(struct tally *t, size_t slot)
{
	struct flock lock = files_range(F_WRLCK, (off_t)slot, 1);

	if (&t->file->slots[slot] == t->own)
		return true;
	return fcntl(t->fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* Once: the agent of a cluster has two slots. */
static void
add_pid(struct tally_living *living, pid_t pid)
{
	size_t i;

	for (i = 0; i < living->npids; i++)
		if (living->pids[i] == pid)
			return;
	living->pids[living->npids++] = pid;
}

static uint64_t
read_peak(_Atomic uint64_t peak[PERIODS], int64_t now_us)
{
	uint64_t period = (uint64_t)now_us / PERIOD_US, most = 0, value;
	size_t age;

	for (age = 0; age < PERIODS; age++, period--) {
		value = value_in(atomic_load(&peak[period % PERIODS]), period);
		most = MAX(most, value);
	}
	return most;
}

/* The longest of the running commits counts, or else the shortest rest. */
static void
add_commits(struct tally_living *living, struct extension *x, int64_t now_us)
{
	const bool is_committing = atomic_load(&x->open_commits) > 0;
	const int64_t since = atomic_load(
	    is_committing ? &x->commit_begun_us : &x->commit_ended_us);
	const uint64_t us = (uint64_t)MAX(now_us - since, 0);

	if (is_committing)
		living->unchanged_us =
		    living->is_committing ? MAX(living->unchanged_us, us) : us;
	else if (!living->is_committing)
		living->unchanged_us = MIN(living->unchanged_us, us);
	living->is_committing |= is_committing;
}

static void
add_extension(struct tally_living *living, struct extension *x)
{
	const int64_t now_us = clock_mono_us();
	uint64_t value;
	size_t i;

	living->open_calls += atomic_load(&x->open_calls);
	for (i = 0; i < TALLY_PEAKS; i++) {
		value = read_peak(x->peaks[i], now_us);
		living->peaks[i] = MAX(living->peaks[i], value);
	}
	value = read_peak(x->waiting_peak, now_us);
	living->most_waiting_lately = MAX(living->most_waiting_lately, value);
	add_commits(living, x, now_us);
}

/* These outlive their process. */
static void
add_waits(struct tally_living *living, struct extension *x)
{
	const uint64_t most = atomic_load(&x->most_waiting);

	living->waits_ended += atomic_load(&x->waits_ended);
	living->most_waiting = MAX(living->most_waiting, most);
}

void
tally_look(struct tally *t, struct tally_living *living)
{
	struct slot *s;
	size_t i, k;

	*living = (struct tally_living){
	    .last_commit_bytes = atomic_load(&t->file->last_commit_bytes),
	    .last_commit_us = atomic_load(&t->file->last_commit_us),
	    .most_appends = atomic_load(&t->file->most_appends),
	    .unchanged_us = (uint64_t)clock_mono_us()};
	for (i = 0; i < TALLY_SLOTS; i++) {
		s = &t->file->slots[i];
		add_waits(living, &t->file->extensions[i]);
		if (!is_alive(t, i))
			continue;
		add_pid(living, (pid_t)atomic_load(&s->pid));
		if (atomic_load(&t->file->extensions[i].pid) ==
		    atomic_load(&s->pid))
			add_extension(living, &t->file->extensions[i]);
		for (k = 0; k < TALLY_GAUGES; k++)
			living->gauges[k] += atomic_load_explicit(
			    &s->gauges[k], memory_order_relaxed);
	}
}
