/*
 * briefing - what a person must know before turning back, as sentences.
 */
#ifndef MIGRATE_WAY_BACK_BRIEFING_H
#define MIGRATE_WAY_BACK_BRIEFING_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/slice.h"

struct json_t;

enum briefing_kind {
	BRIEFING_STEP,     /* what the command is going to do */
	BRIEFING_NOTICE,   /* what does not go back, or differs there */
	BRIEFING_OBSTACLE, /* events would be lost, or rights become open */
	BRIEFING_TASK,     /* what is left for a person to do */
	BRIEFING_KINDS
};

/* All zero at first. */
struct briefing {
	struct json_t *sentences[BRIEFING_KINDS]; /* arrays, or NULL */
};
void briefing_fini(struct briefing *);

/* Names in it have passed log_quote(). */
void briefing_add(struct briefing *, enum briefing_kind, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
size_t briefing_count(const struct briefing *, enum briefing_kind);

/* Print those of a kind under their heading, if there are any. */
void briefing_print(const struct briefing *, enum briefing_kind);

/* Add an array for each kind to an object. */
void briefing_describe(const struct briefing *, struct json_t *object);

/* The first few of many names, for a sentence.  All zero at first. */
struct name_list {
	size_t n;
	struct buf text;
};
void name_list_add(struct name_list *, struct slice name);

/* Add "WHAT: NAMES" unless the list is empty, and free it. */
void name_list_report(struct name_list *, struct briefing *, enum briefing_kind,
    const char *what);

#endif
