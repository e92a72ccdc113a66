/*
 * fixture_front - a web server's side of FastCGI, on one connection.
 *
 * Layer: tests.
 */
#ifndef TESTS_UNIT_FIXTURE_FRONT_H
#define TESTS_UNIT_FIXTURE_FRONT_H

#include <stdbool.h>

#include "lib/buf.h"

/* All zero but for fd; front_fini() closes that. */
struct front {
	int fd;
	struct buf came; /* records, perhaps not all of the last one */
	struct buf said; /* what they hold of the answer */
	bool has_ended;  /* the last request has */
	bool is_closed;  /* by the other side */
};

void front_fini(struct front *);

/* Ask for a path, and say that the connection is to be kept. */
void front_ask(struct front *, const char *path);

/* Read on until this was said, or until the end of answer or connection. */
bool front_hears(struct front *, const char *text);

/* Read on until the end; true: of the answer, not only of the connection. */
bool front_hears_end(struct front *);

#endif
