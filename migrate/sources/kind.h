/*
 * kind - what the files of source.h share: what a source holds,
 * and what each protocol has to do.
 */
#ifndef MIGRATE_SOURCES_KIND_H
#define MIGRATE_SOURCES_KIND_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "migrate/kurrentdb/event_page.h"

struct ctl_call;
struct ctl_http;
struct ctl_source;
struct ctl_source_folder;

/* Bytes by HTTP; escaping can make an event of 16 MiB six times as long. */
#define CTL_SOURCE_MOST              ((size_t)128 << 20)
#define CTL_SOURCE_FIRST_PATIENCE_MS 10000
#define CTL_SOURCE_PATIENCE_MS       (30 * 60 * 1000)
#define CTL_SOURCE_CONNECTIONS       8 /* for data that did not come along */

/* Those that make one try return what ctl_http_call() does. */
struct ctl_source_kind {
	/* One try to set is_rill, all, and the limit of text. */
	enum err (*find_out)(struct ctl_source *, struct ctl_call *);

	/* One try for the page at the source's place, with its next place. */
	enum err (*fetch)(
	    struct ctl_source *, struct ctl_call *, struct ctl_part *);

	/* Of a Rill, one try for lines of ctl_source_emptied(), into text. */
	enum err (*fetch_emptied)(struct ctl_source *, struct ctl_call *);

	uint64_t (*find_end)(const struct ctl_source *, struct ctl_http *);

	/* Say in our words why a try was the last. */
	void (*explain)(const struct ctl_source *, struct ctl_call *);

	/* Optional: tell the user about a fetch, once the caller gets to it. */
	void (*report)(struct ctl_source *);

	/* Optional: end the fetch that is running, and free the kind's data. */
	void (*close)(struct ctl_source *);
};
extern const struct ctl_source_kind ctl_source_grpc, ctl_source_http;

/* What is fetched in a thread of its own. */
struct ctl_errand {
	struct ctl_source *source;
	struct ctl_http *http;
	pthread_t thread;
	bool is_running;
};

/* run gets the errand. */
void ctl_errand_begin(struct ctl_errand *, void *(*run)(void *));
void ctl_errand_end(struct ctl_errand *);

struct ctl_source {
	const struct ctl_source_kind *kind;
	struct ctl_http *http; /* NULL: a folder, where nothing is retried */
	struct ctl_source_folder *folder;
	bool is_rill;
	bool waits;
	atomic_bool polls; /* if it waits: a page without events comes late */
	size_t count;      /* events at once */
	bool has_begun;
	bool was_empty;   /* the last page */
	bool is_deferred; /* the next is fetched only when it is asked for */
	_Atomic uint64_t all;
	struct ctl_part page; /* the caller's */

	/* The next page, while its errand runs. */
	struct ctl_errand next_page;
	char place[CTL_PART_PLACE];
	struct buf text;
	struct ctl_part fetched;
	enum err outcome;
	bool is_large; /* no other page is fetched while this one is held */

	/* Streams without events: where they go on, in the kind's own terms. */
	char *emptied; /* "": at the first; NULL: there are no more */

	/* Data that did not come along with the caller's page. */
	struct ctl_errand data[CTL_SOURCE_CONNECTIONS];
	atomic_size_t next_event; /* to be looked at */
	_Atomic enum err error;   /* the first one */
	atomic_bool looks_first;  /* see is_gone() */
	bool has_texts;           /* that were no links, in the last page */
	unsigned int passed;      /* pages since, without looking for any */
};

/* Start to fetch the first page, unless the outcome is a failure already. */
void ctl_source_start(struct ctl_source *, const char *place);

/*
 * Whether an answer by HTTP, or the wait for it, was too long; then the count
 * is halved.
 */
bool ctl_source_take_less(size_t *count, const struct ctl_call *);

#endif
