/*
 * member - a row of a table of settings, its type, and how an object of
 * rill.json is read by such a table.
 *
 * A row is all that Rill knows about a setting.  The parser, the launcher,
 * /info/options, rill.json(5) and docs/reference/settings.md take it from
 * there.
 */
#ifndef LIB_CONFIG_MEMBER_H
#define LIB_CONFIG_MEMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define CONF_MAX_MEMBERS 128 /* rows of one table */
#define CONF_MUST_SIZE   200

struct buf;
struct conf_member;
struct json_value;

/* Where a text is wrong, and how. */
struct conf_fault {
	const char *at; /* in the text that was read */
	char why[1500]; /* a line for the operator */
};

struct conf_type {
	const char *must; /* what a value must be, unless the row says */

	/* False: the value is invalid.  Even then, fini() may have work. */
	bool (*read)(
	    void *field, const struct conf_member *, struct json_value);

	/* Append the value as plain text; that of a list, with commas. */
	void (*print)(
	    struct buf *, const void *field, const struct conf_member *);

	void (*fini)(void *field); /* NULL: the field owns nothing */

	/*
	 * A section has these two in place of read().  item() returns the ith
	 * struct that its rows describe, or NULL after the last.
	 */
	enum err (*read_section)(
	    void *field, struct json_value, struct conf_fault *);
	void *(*item)(void *field, size_t i);
};

/*
 * Their fields are a bool, an int, an unsigned, a size_t, an enum in the order
 * of the words, a char * twice, and a struct conf_names.  conf_read() makes
 * every path absolute.
 */
extern const struct conf_type conf_type_flag, conf_type_int, conf_type_unsigned,
    conf_type_size, conf_type_word, conf_type_text, conf_type_path,
    conf_type_names;

struct conf_member {
	const char *name; /* NULL: the end of the table */
	size_t field;     /* its offset in the struct that is filled in */
	const struct conf_type *type;

	int64_t min, max;     /* of a number; max of an array: its length */
	const char *words[7]; /* NULL after the last */
	bool (*fits)(const char *); /* of a text; NULL: any does */
	const char *must;           /* what fits() and max allow, in words */
	bool is_outside_data; /* a path that must outlive the data folder */
	/*
	 * All nodes of a cluster need the same value.  The shared members of a
	 * shared section count as its value, and of a key's file its contents.
	 */
	bool is_shared, is_key_file;
	const struct conf_member *members; /* of a section */

	/* In JSON.  NULL: zero, or what conf.c derives from other settings. */
	const char *initial;
	const char *in_profile; /* the default with "profile": "kurrentdb" */

	const char *group; /* of a top-level setting: "store", "http", ... */
	const char *help;  /* sentences with `code`; the first stands alone */
	/* KurrentDB's settings that lead to it, with blanks between them. */
	const char *kurrentdb_names;
};

/* The types and ranges in a row. */
#define CONF_FLAG           .type = &conf_type_flag
#define CONF_NUMBER(lo, hi) .type = &conf_type_unsigned, .min = lo, .max = hi
#define CONF_BYTES(hi)      .type = &conf_type_size, .min = 1, .max = hi
#define CONF_WORDS(...)     .type = &conf_type_word, .words = {__VA_ARGS__}
#define CONF_TEXT           .type = &conf_type_text
#define CONF_PATH           .type = &conf_type_path
#define CONF_NAMES          .type = &conf_type_names, .max = 100

struct conf_names {
	char **items;
	size_t n;
};

/* What a value must be, as in "true or false".  Borrowed, perhaps from room. */
const char *conf_member_must(
    const struct conf_member *, char room[CONF_MUST_SIZE]);

/* Fill in the member's field of out from a valid value in JSON. */
void conf_member_set(const struct conf_member *, void *out, const char *json);

/* Free what the fields of out own. */
void conf_members_fini(const struct conf_member *table, void *out);

struct conf_object {
	const char *name; /* in messages; NULL: it is the whole file */
	const struct conf_member *members;
	void *out;         /* zeroed */
	struct slice file; /* if name is NULL: its text */

	/* Out: where the member of each row stands; NULL: it is absent. */
	const char *seen[CONF_MAX_MEMBERS];
};

/*
 * Read an object, and give the absent members their initial values.  The caller
 * finishes out in any case.  ERR_INVALID: the fault says what is wrong and what
 * would be right.
 */
enum err conf_read_members(
    struct conf_object *, struct json_value, struct conf_fault *);

/* Say what is wrong; returns ERR_INVALID. */
enum err conf_refuse(struct conf_fault *, const char *at, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* For other types: the functions of texts, and of arrays of at most max. */
bool conf_read_text(void *, const struct conf_member *, struct json_value);
void conf_print_text(struct buf *, const void *, const struct conf_member *);
void conf_fini_text(void *);
bool conf_read_names(void *, const struct conf_member *, struct json_value);
void conf_print_names(struct buf *, const void *, const struct conf_member *);
void conf_fini_names(void *);

#endif
