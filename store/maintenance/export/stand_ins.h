/*
 * stand_ins - going past events that cannot be read.
 *
 * The table of positions says which events a damaged block or segment had.
 * Each gets a *stand-in*: an event with its stream, number and position, an id
 * of its own, and the latest time that it can have had.  That has the type
 * STAND_INS_TYPE and no data, unless the server acts on it.  So a deleted
 * stream stays deleted, metadata has the settings that its stream has now, and
 * lost defaults or policies leave access to $admins.
 */
#ifndef STORE_MAINTENANCE_EXPORT_STAND_INS_H
#define STORE_MAINTENANCE_EXPORT_STAND_INS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"

#define STAND_INS_TYPE "$lost"

struct all_row;
struct event;
struct page;
struct settings;
struct store;
struct txn;

/* Whether this result of reading an event means that its file is damaged. */
static inline bool
stand_ins_are_needed(enum err e)
{
	return e == ERR_CORRUPT || e == ERR_IO;
}

/* Set the type, the data and its flag, by the number and a stream's name. */
void stand_ins_describe(struct slice stream, struct event *);

/* Add the metadata that sets these again, in place of a lost document. */
void stand_ins_print_settings(struct buf *, const struct settings *);

/* Add an event's stand-in to a page.  The errors of txn.h and page_add(). */
enum err stand_ins_add(struct txn *, const struct all_row *, struct page *);

/* A walk through $all.  The caller frees rows in the end. */
struct stand_ins {
	struct store *store;
	uint64_t end;  /* events from this position on are left out */
	size_t window; /* events that one scan of the whole table keeps */
	bool passes_readable; /* it goes on to the next that are damaged */

	/* Private, and all zero at first. */
	struct buf rows;     /* of struct all_row, in the order of $all */
	size_t at;           /* in the rows */
	uint64_t rows_end;   /* the first position that they do not cover */
	uint64_t retried_at; /* a position that was not passed, plus 1 */
};

/*
 * A read of $all has failed at *position.  Fill the page with stand-ins for
 * some of the events from there up to the next readable one, and move *position
 * behind them.  There may be none.  The errors of transaction_read().
 */
enum err stand_ins_read(struct stand_ins *, uint64_t *position, struct page *);

#endif
