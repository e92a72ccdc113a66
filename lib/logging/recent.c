#include "config.h"

#include <stdatomic.h>
#include <sys/mman.h>

#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "lib/json/json.h"
#include "lib/logging/recent.h"

#define SLOT_BYTES 1024

struct recent_log {
	_Atomic uint64_t count; /* of all lines so far */
	struct recent_slot {
		_Atomic uint64_t number; /* from 1; 0: it is being written */
		char json[SLOT_BYTES];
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

	atomic_store(&s->number, 0);
	log_line_json(s->json, sizeof(s->json), r);
	atomic_store(&s->number, number);
}

/* After a power failure, the file may hold anything. */
void
recent_log_print(struct buf *b, struct recent_log *log)
{
	const uint64_t last = atomic_load(&log->count);
	const size_t start = b->n;
	struct recent_slot *s;
	char copy[SLOT_BYTES];
	struct slice line;
	uint64_t age;

	for (age = RECENT_LOG_LINES; age-- > 0;) {
		s = &log->slots[(last - age) % RECENT_LOG_LINES];
		if (age >= last || atomic_load(&s->number) != last - age)
			continue;
		line = slice(memcpy(copy, s->json, sizeof(copy)), sizeof(copy));
		line.n = slice_find(line, '\n');
		if (atomic_load(&s->number) != last - age ||
		    !json_is_container(line))
			continue;
		if (b->n > start)
			buf_add_char(b, ',');
		buf_add_slice(b, line);
	}
}
