/*
 * text - reading the objects of rill.json by tables of their members.
 */
#ifndef LIB_CONFIG_TEXT_H
#define LIB_CONFIG_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define CONF_TEXT_MAX 1023 /* bytes of a path, a URL, an address */

/* Where a text is wrong, and how. */
struct conf_fault {
	const char *at; /* in the text that was read */
	char why[1500]; /* a line for the operator */
};

struct conf_member;
struct json_value;
typedef bool conf_read_f(
    void *field, const struct conf_member *, struct json_value);

/* What a member may be, and where its value goes. */
struct conf_member {
	const char *name;
	/* False: invalid, or the fault of conf_read_members() is set. */
	conf_read_f *read;
	size_t field;         /* offset in the struct that is filled in */
	const char *must;     /* what it must be; NULL: within min and max */
	int64_t min, max;     /* max of an array: how long it may be */
	const char *words[7]; /* for conf_read_word(); NULL after the last */
	bool (*fits)(const char *); /* for conf_read_text(); NULL: anything */
};

/* Fill in a char *, in memory of the caller's, if it is plain and fits. */
bool conf_read_text(void *, const struct conf_member *, struct json_value);

/*
 * A bool, an int, an unsigned, a size_t, and the index of one of the words as
 * an enum.
 */
bool conf_read_bool(void *, const struct conf_member *, struct json_value);
bool conf_read_int(void *, const struct conf_member *, struct json_value);
bool conf_read_unsigned(void *, const struct conf_member *, struct json_value);
bool conf_read_size(void *, const struct conf_member *, struct json_value);
bool conf_read_word(void *, const struct conf_member *, struct json_value);

struct conf_names {
	char **items;
	size_t n;
};

/* An array of at most max such texts.  The caller frees it in any case. */
bool conf_read_names(void *, const struct conf_member *, struct json_value);
void conf_names_free(struct conf_names);

#define CONF_MUST_ADDRESS                                                   \
	"the host and port at which the other nodes reach this one, as in " \
	"\"10.0.0.1:7001\""
#define CONF_MUST_URL                                                    \
	"http:// or https://, a host, and optionally a port and a path " \
	"without a trailing slash, as in "

/*
 * Read an object into out.  seen has room for where each of its members stands;
 * NULL: it does not.  name is what a message calls the object; NULL: it is the
 * whole file.  ERR_INVALID: the fault says what is wrong and what would be
 * right.
 */
struct conf_object {
	const char *name;
	const struct conf_member *members;
	size_t n;
	void *out;
	const char **seen;
	struct slice file; /* if name is NULL: its text */
};
enum err conf_read_members(
    const struct conf_object *, struct json_value, struct conf_fault *);

/* Say what is wrong; returns ERR_INVALID. */
enum err conf_refuse(struct conf_fault *, const char *at, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Whether it is http:// or https://, a host, and if need be a port and a path
 * of RFC 3986 that does not end in a slash; a host name, an IPv4 address, an
 * IPv6 address in brackets, or "*"; or HOST:PORT.
 */
bool conf_is_url(const char *);
bool conf_is_host(const char *);
bool conf_is_address(const char *);

/*
 * HOST:PORT, as in "10.0.0.1:7001" or "[fd00::1]:7001".  *host gets the
 * bytes of the host in text, without brackets.
 */
bool conf_text_is_address(const char *text, struct slice *host, uint16_t *port);

#endif
