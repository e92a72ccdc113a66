#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/param.h>

#include "store/bdb/undo_log.h"

#define WORD       sizeof(uint64_t)
#define RING_WORDS (UNDO_LOG_RING_BYTES / WORD)

/*
 * Offsets count words since the log was empty.  A link is a record's offset
 * plus one, or 0 for none, so it leads into a snapshot's records exactly if it
 * is greater than the snapshot.
 *
 * This is a sequence lock: end moves before the words below it are overwritten,
 * and a reader checks it after copying them.
 */
struct undo_log {
	_Alignas(64) _Atomic uint64_t end;
	_Alignas(64) _Atomic uint64_t published;
	_Atomic uint64_t last_delete;               /* a link */
	_Atomic uint64_t buckets[UNDO_LOG_BUCKETS]; /* links, by a key's hash */
	_Atomic uint64_t ring[RING_WORDS];
};

_Static_assert(sizeof(struct undo_log) <= UNDO_LOG_BYTES, "it fits its region");

/* Of a record.  The key and the value follow, each padded to whole words. */
struct header {
	uint64_t previous;        /* link: in the same bucket */
	uint64_t previous_delete; /* link: only a deletion has one */
	uint32_t value_len;
	uint16_t key_len;
	uint8_t table;
	uint8_t existed;
};

#define HEADER_WORDS (sizeof(struct header) / WORD)

static uint64_t
words_for(size_t bytes)
{
	return (bytes + WORD - 1) / WORD;
}

static void
write_words(struct undo_log *log, uint64_t at, struct slice bytes)
{
	uint64_t word;
	size_t i;

	for (i = 0; i < bytes.n; i += WORD) {
		word = 0;
		memcpy(&word, bytes.p + i, MIN(WORD, bytes.n - i));
		atomic_store_explicit(
		    &log->ring[at++ % RING_WORDS], word, memory_order_release);
	}
}

/* False: they have been overwritten, and out has anything. */
static bool
read_words(struct undo_log *log, uint64_t at, void *out, size_t n)
{
	uint64_t word;
	size_t i;

	for (i = 0; i < n; i += WORD) {
		word = atomic_load_explicit(
		    &log->ring[(at + i / WORD) % RING_WORDS],
		    memory_order_acquire);
		memcpy((char *)out + i, &word, MIN(WORD, n - i));
	}
	return undo_log_end(log) - at <= RING_WORDS;
}

static enum undo_state
read_into(struct undo_log *log, uint64_t at, struct buf *out, size_t n)
{
	char *room;

	buf_reset(out);
	if (n == 0 || (room = buf_room(out, n)) == NULL)
		return UNDO_FOUND;
	buf_end(out, room + n);
	return read_words(log, at, room, n) ? UNDO_FOUND : UNDO_EXPIRED;
}

static _Atomic uint64_t *
bucket_of(struct undo_log *log, struct slice key)
{
	return &log->buckets[slice_hash(key) % UNDO_LOG_BUCKETS];
}

void
undo_log_add(struct undo_log *log, const struct undo_record *r)
{
	_Atomic uint64_t *bucket = bucket_of(log, r->row.key);
	const uint64_t at = undo_log_end(log), key_at = at + HEADER_WORDS,
		       value_at = key_at + words_for(r->row.key.n);
	const struct header h = {.previous = atomic_load(bucket),
	    .previous_delete = r->is_delete ? log->last_delete : 0,
	    .value_len = (uint32_t)r->value.n,
	    .key_len = (uint16_t)r->row.key.n,
	    .table = (uint8_t)r->row.table,
	    .existed = r->existed};

	assert(h.key_len == r->row.key.n && h.value_len == r->value.n);
	assert(r->existed || r->value.n == 0);
	atomic_store_explicit(
	    &log->end, value_at + words_for(r->value.n), memory_order_release);
	write_words(log, at, slice(&h, sizeof(h)));
	write_words(log, key_at, r->row.key);
	write_words(log, value_at, r->value);
	atomic_store_explicit(bucket, at + 1, memory_order_release);
	if (r->is_delete)
		atomic_store(&log->last_delete, at + 1);
}

uint64_t
undo_log_end(struct undo_log *log)
{
	return atomic_load(&log->end);
}

/* The thread that committed may come after the next writer. */
void
undo_log_publish(struct undo_log *log, uint64_t end)
{
	uint64_t now = atomic_load(&log->published);

	while (now < end &&
	       !atomic_compare_exchange_weak(&log->published, &now, end))
		continue;
}

uint64_t
undo_log_snapshot(struct undo_log *log)
{
	return atomic_load(&log->published);
}

/* A record that was found. */
struct match {
	uint64_t at;
	struct header header;
};

/* Any answer is possible if the record is overwritten meanwhile. */
static bool
is_of_row(struct undo_log *log, const struct match *m, struct undo_key row)
{
	const uint64_t key_at = m->at + HEADER_WORDS;
	char word[WORD];
	size_t i, n;

	if (m->header.table != row.table || m->header.key_len != row.key.n)
		return false;
	for (i = 0; i < row.key.n; i += n) {
		n = MIN(WORD, row.key.n - i);
		if (!read_words(log, key_at + i / WORD, word, n) ||
		    memcmp(word, row.key.p + i, n) != 0)
			return false;
	}
	return true;
}

/* Find a row's first record from an offset on. */
static enum undo_state
find_first(struct undo_log *log, uint64_t from, struct undo_key row,
    struct match *first)
{
	uint64_t link = atomic_load(bucket_of(log, row.key));
	enum undo_state state = UNDO_UNCHANGED;
	struct match m = {0};

	for (; link > from; link = m.header.previous) {
		m.at = link - 1;
		if (read_words(log, m.at, &m.header, sizeof(m.header)) &&
		    is_of_row(log, &m, row)) {
			*first = m;
			state = m.header.existed ? UNDO_FOUND : UNDO_ABSENT;
		}
		if (undo_log_end(log) - m.at > RING_WORDS)
			return UNDO_EXPIRED;
	}
	return state;
}

bool
undo_log_has(struct undo_log *log, uint64_t from, struct undo_key row)
{
	struct match m = {0};
	const enum undo_state state = find_first(log, from, row, &m);

	return state == UNDO_FOUND || state == UNDO_ABSENT;
}

bool
undo_log_is_unchanged(
    struct undo_log *log, uint64_t snapshot, struct undo_key row)
{
	struct match m = {0};

	return find_first(log, snapshot, row, &m) == UNDO_UNCHANGED;
}

enum undo_state
undo_log_find(struct undo_log *log, uint64_t snapshot, struct undo_key row,
    struct buf *value)
{
	struct match m = {0};
	const enum undo_state state = find_first(log, snapshot, row, &m);

	if (state != UNDO_FOUND)
		return state;
	return read_into(log, m.at + HEADER_WORDS + words_for(row.key.n), value,
	    m.header.value_len);
}

enum undo_state
undo_log_find_deleted(struct undo_log *log, uint64_t snapshot,
    struct undo_key from, struct buf *least)
{
	uint64_t link = atomic_load(&log->last_delete);
	enum undo_state state = UNDO_UNCHANGED;
	struct buf key = {0};
	struct header h;

	for (; link > snapshot; link = h.previous_delete) {
		if (!read_words(log, link - 1, &h, sizeof(h)) ||
		    read_into(log, link - 1 + HEADER_WORDS, &key, h.key_len) ==
			UNDO_EXPIRED ||
		    buf_failed(&key)) {
			state = UNDO_EXPIRED; /* the next try may have memory */
			break;
		}
		if (h.table != from.table ||
		    slice_order(buf_slice(&key), from.key) < 0 ||
		    (state == UNDO_FOUND &&
			slice_order(buf_slice(&key), buf_slice(least)) >= 0))
			continue;
		buf_reset(least);
		buf_add_slice(least, buf_slice(&key));
		state = UNDO_FOUND;
	}
	buf_fini(&key);
	return state;
}
