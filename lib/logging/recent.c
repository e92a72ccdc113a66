#include "config.h"

#include <stdatomic.h>
#include <sys/mman.h>

#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "lib/json/json.h"
#include "lib/logging/recent.h"

#define SLOT_BYTES 1024
#define SLOT_WORDS (SLOT_BYTES / sizeof(uint64_t))

/*
 * A slot is a sequence lock.  Each word is released, and acquired, so that a
 * reader who sees one of a newer line also sees that the number has changed.
 */
struct recent_log {
	_Atomic uint64_t count; /* of all lines so far */
	struct recent_slot {
		_Atomic uint64_t number; /* from 1; 0: it is being written */
		_Atomic uint64_t json[SLOT_WORDS];
	} slots[RECENT_LOG_LINES];
};

struct recent_log *
recent_log_open(const char *dir, bool may_create)
{
	if (!may_create && !files_have(dir, DATA_RECENT_LOG))
		return NULL;
	return mapped_open(
	    dir, DATA_RECENT_LOG, sizeof(struct recent_log), NULL);
}

void
recent_log_close(struct recent_log **log)
{
	if (*log != NULL)
		munmap(*log, sizeof(**log));
	*log = NULL;
}

void
recent_log_add(struct recent_log *log, const struct log_line *r)
{
	const uint64_t number = atomic_fetch_add(&log->count, 1) + 1;
	struct recent_slot *s = &log->slots[number % RECENT_LOG_LINES];
	uint64_t words[SLOT_WORDS] = {0};
	size_t i;

	log_line_json((char *)words, sizeof(words), r);
	atomic_store(&s->number, 0);
	for (i = 0; i < SLOT_WORDS; i++)
		atomic_store_explicit(
		    &s->json[i], words[i], memory_order_release);
	atomic_store(&s->number, number);
}

/* False: the line is being written, or a newer one has taken its slot. */
static bool
copy_line(uint64_t words[SLOT_WORDS], struct recent_log *log, uint64_t number)
{
	struct recent_slot *s = &log->slots[number % RECENT_LOG_LINES];
	size_t i;

	if (atomic_load(&s->number) != number)
		return false;
	for (i = 0; i < SLOT_WORDS; i++)
		words[i] =
		    atomic_load_explicit(&s->json[i], memory_order_acquire);
	return atomic_load(&s->number) == number;
}

/* After a power failure, the file may hold anything. */
void
recent_log_print(struct buf *b, struct recent_log *log)
{
	const uint64_t last = atomic_load(&log->count);
	const size_t start = b->n;
	uint64_t words[SLOT_WORDS], age;
	struct slice line;

	for (age = RECENT_LOG_LINES; age-- > 0;) {
		if (age >= last || !copy_line(words, log, last - age))
			continue;
		line = slice(words, sizeof(words));
		line.n = slice_find(line, '\n');
		if (!json_is_container(line))
			continue;
		if (b->n > start)
			buf_add_char(b, ',');
		buf_add_slice(b, line);
	}
}
