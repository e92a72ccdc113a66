/*
 * filter - which events of a feed a reader wants.
 *
 * Types and streams are lists of names with commas between them; a name that
 * ends in * stands for all that begin so.  A comma with a blank or [ after it
 * belongs to the name, as in what .NET calls its types: "Shop.OrderPaid, Shop".
 */
#ifndef STORE_EVENTS_FILTER_H
#define STORE_EVENTS_FILTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define FILTER_MAX      2000  /* bytes of a list */
#define FILTER_MAX_LONG 65536 /* of one that filter_add() makes */

/* In a list: a comma that is none of a name's.  No name has this byte. */
#define FILTER_COMMA '\0'

struct event;
struct pattern;
struct query;

struct filter_list {
	char text[FILTER_MAX]; /* names with FILTER_COMMA between them */
	size_t n;              /* 0: everything is wanted */
	size_t whole; /* offset of a last name that joins all others; or 0 */
	char *longer; /* the text, if it does not fit above; else NULL */
};

#define FILTER_MAX_CONDITIONS 8 /* of each kind */

/* Borrowed.  All must hold. */
struct filter_conditions {
	struct slice texts[FILTER_MAX_CONDITIONS];
	size_t n;
};

struct filter {
	struct filter_list types, streams;
	struct pattern *type_pattern, *stream_pattern; /* NULL: there is none */
	int64_t since;     /* ticks: nothing from before; 0: all */
	bool with_system;  /* it is an expression: see filter_expression.h */
	bool keeps_links;  /* of an index: see struct source */
	bool shows_hidden; /* see store/read/show_hidden.h */
	uint64_t hidden_since;   /* a position */
	struct slice user_index; /* borrowed; see filter_user_index() */

	/* What store/read/content_filter.h checks. */
	int64_t until;       /* ticks: only what is older; 0: all */
	struct query *query; /* NULL: there is none */
	struct filter_conditions contains; /* texts in the data */
	struct filter_conditions where;    /* valid ones of comparison.h */
	bool shows_tags;                   /* entries get their tags */
};

/*
 * Free the query, the patterns, and lists that are longer.  Only a filter that
 * filter_expression.h filled in has the last two.
 */
void filter_fini(struct filter *);

/*
 * Where the text has a FILTER_COMMA, its other commas belong to names.  Where
 * it has none, nobody can tell whether they do, so the whole is a name as well.
 * False: it is too long, or has an empty name.
 */
bool filter_list_set(struct filter_list *, struct slice text);

/*
 * Read a time, see clock_parse(), or a day of UTC, such as 2026-01-31.  False:
 * it is none, or before 1970.
 */
bool filter_since_parse(int64_t *ticks, struct slice text);

/* Whether it leaves out events for what they are, or for their streams. */
bool filter_is_selective(const struct filter *);

/*
 * Whether it accepts an event by its own fields, or by its stream.
 * ERR_NO_EVENT: it does not.  What else, and the cost: see pattern_match().
 */
enum err filter_accepts_event(
    const struct filter *, const struct event *, size_t *cost);
enum err filter_accepts_stream(
    const struct filter *, struct slice name, size_t *cost);

/*
 * The name of the secondary index that an expression asks for, which then
 * replaces it: see secondary_index.h.  Empty: it asks for none.
 */
struct slice filter_secondary_index(const struct filter *);

/*
 * The user-defined index that it asks for, in either way, with the values to
 * look up: see store/index/user/lookup.h.  Empty: it asks for none.
 */
struct slice filter_user_index(const struct filter *);

/*
 * Whether $all can have what an expression asks for.  ERR_NO_INDEX: it names an
 * unknown secondary index.  ERR_INVALID: it names one among other streams.
 * Then *why is a sentence for the user.
 */
enum err filter_check_indexes(const struct filter *, const char **why);

/* Whether a list accepts a name. */
bool filter_accepts(const struct filter_list *, struct slice name);

/*
 * Whether one of its names begins with $.  Then it accepts system streams and
 * links from $all, as one that is with_system does.
 */
bool filter_names_system(const struct filter *);

/*
 * Read the next name from *rest, at first a list's whole text.  *is_prefix: it
 * ended in *, which is not in it.  False: there is no more.
 */
struct filter_name {
	struct slice text;
	bool is_prefix;
};
struct slice filter_list_text(const struct filter_list *);
bool filter_next(struct slice *rest, struct filter_name *);

/*
 * Add a name as it is, with commas and all, to a list that was empty at first,
 * or made so; free it with filter_fini().  False: the list is full, or it is
 * one that a list cannot have, such as a whole name that ends in *.
 */
bool filter_add(struct filter_list *, const struct filter_name *);

#endif
