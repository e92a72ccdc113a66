/*
 * kind - what the files of source.h share: what a source holds,
 * and what each protocol has to do.
 */
#ifndef MIGRATE_SOURCES_KIND_H
#define MIGRATE_SOURCES_KIND_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/background_task.h"
#include "lib/mutex.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_call;
struct ctl_http;
struct migrate_source;
struct folder_source;

/* Bytes by HTTP; escaping can make an event of 16 MiB six times as long. */
#define MIGRATE_MAX_BYTES        ((size_t)128 << 20)
#define MIGRATE_FIRST_TIMEOUT_MS 10000
#define MIGRATE_TIMEOUT_MS       (30 * 60 * 1000)
#define MIGRATE_CONNECTIONS      8 /* for data that did not come along */

/* Those that make one try return what ctl_http_call() does. */
struct migrate_source_kind {
	/* One try to set is_rill, all, and the limit of text. */
	enum err (*probe)(struct migrate_source *, struct ctl_call *);

	/* One try for the page at the source's cursor, with its next cursor. */
	enum err (*fetch)(
	    struct migrate_source *, struct ctl_call *, struct event_page *);

	/* Of a Rill: one try for migrate_source_emptied(), into text. */
	enum err (*fetch_emptied)(struct migrate_source *, struct ctl_call *);

	uint64_t (*find_end)(const struct migrate_source *, struct ctl_http *);

	/* Optional: explain why the last try has failed. */
	void (*explain)(struct ctl_call *);

	/* Optional: finish a fetch and report on it, in the caller's thread. */
	void (*report)(struct migrate_source *);

	/* Optional: end the fetch that is running, and free the kind's data. */
	void (*close)(struct migrate_source *);
};
extern const struct migrate_source_kind migrate_source_grpc,
    migrate_source_http;

/* What is fetched in a thread of its own. */
struct fetch_job {
	struct migrate_source *source;
	struct ctl_http *http;
	void (*run)(void *job);
	bool is_running; /* guarded by the source's mutex */
	struct background_task task;
};

/* Whoever begins one waits for it, and calls ctl_progress_look() meanwhile. */
void fetch_job_begin(struct fetch_job *, void (*run)(void *));
void fetch_job_wait(struct fetch_job *);

struct migrate_source {
	const struct migrate_source_kind *kind;
	struct ctl_http *http; /* NULL: a folder, where nothing is retried */
	struct folder_source *folder;
	bool is_open, is_rill;
	bool waits;
	atomic_bool polls; /* if it waits: a page without events comes late */
	size_t count;      /* events at once */
	bool has_begun;
	bool was_empty, was_last; /* the last page */
	bool is_deferred; /* the next is fetched only when it is asked for */
	uint64_t first_end;
	_Atomic uint64_t end;
	int64_t end_due_ms; /* when to ask for it again */
	struct mutex mutex;
	pthread_cond_t job_has_ended;
	struct event_page page; /* the caller's */

	/* The next page, while its job runs. */
	struct fetch_job next_page;
	char cursor[EVENT_PAGE_CURSOR];
	struct buf text;
	struct event_page fetched;
	enum err outcome;
	bool is_large; /* no other page is fetched while this one is held */

	/* Streams without events: their cursor, in the kind's own terms. */
	char *emptied; /* "": at the first; NULL: there are no more */

	/* Data that did not come along with the caller's page. */
	struct fetch_job data[MIGRATE_CONNECTIONS];
	atomic_size_t next_event; /* to be looked at */
	_Atomic enum err error;   /* the first one */
	atomic_bool checks_first; /* see is_gone() */
	bool has_texts;           /* that were no links, in the last page */
	unsigned int passed;      /* pages since, without looking for any */
};

/* A source that has nothing but its kind. */
struct migrate_source *migrate_source_new(const struct migrate_source_kind *);

/* Start to fetch the first page, unless the outcome is a failure already. */
void migrate_source_start(struct migrate_source *, const char *cursor);

/* True: an HTTP response was too large or too slow, and count was halved. */
bool migrate_source_shrink(size_t *count, const struct ctl_call *);

#endif
