/*
 * paging - read a stream, an index or $all from a node, page by page.
 */
#ifndef RILLCTL_CLIENT_PAGING_H
#define RILLCTL_CLIENT_PAGING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/node_client/http.h"

struct ctl_event;

/* Called for each event.  False: stop, with ERR_IO. */
typedef bool ctl_walk_event_f(void *arg, const struct ctl_event *);

/* Called with the start of each further page.  False: stop, with ERR_OK. */
typedef bool ctl_walk_page_f(void *arg, int64_t number);

struct ctl_walk {
	struct ctl_http *http;
	const char *stream;
	const char *filter; /* "?type=a&since=...", percent-encoded; or NULL */
	bool backwards;
	ctl_walk_event_f *on_event;
	ctl_walk_page_f *on_page; /* or NULL */
	void *arg;

	/* Afterwards: where to resume. */
	int64_t from; /* -1: the beginning, or the end if backwards */
	int64_t left; /* events at most; -1: all */

	struct ctl_call call; /* out: the last one, which says why it failed */

	/* Private. */
	char *place;  /* where the next page begins: a number, or "head" */
	int64_t page; /* events that the next page may have */
};

/*
 * Read events, each once, though the connection may break.  Returns what
 * ctl_http_call() does; the caller reports it.
 */
enum err ctl_walk_read(struct ctl_walk *);

#endif
