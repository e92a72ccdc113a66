/*
 * group - how a subscription treats its consumers.
 *
 * docs/groups.md says what each setting does.
 */
#ifndef STORE_SETTINGS_GROUP_H
#define STORE_SETTINGS_GROUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

/* Numbers and flags, in the order in which they are told. */
enum subscription_setting {
	SUBSCRIPTION_RESOLVES_LINKS,
	SUBSCRIPTION_START, /* a place; below 0: only what comes from now on */
	SUBSCRIPTION_TIMEOUT, /* ms */
	SUBSCRIPTION_STATISTICS,
	SUBSCRIPTION_RETRIES,
	SUBSCRIPTION_LIVE_BUFFER,
	SUBSCRIPTION_BUFFER,
	SUBSCRIPTION_BATCH,
	SUBSCRIPTION_ROUND_ROBIN, /* whether that is the strategy */
	SUBSCRIPTION_STORED_AFTER,
	SUBSCRIPTION_STORED_LEAST,
	SUBSCRIPTION_STORED_MOST,
	SUBSCRIPTION_CONSUMERS,

	/* Rill's own.  An update that does not name them keeps them. */
	SUBSCRIPTION_RETRY_DELAY,     /* ms before the first retry */
	SUBSCRIPTION_MAX_RETRY_DELAY, /* ms at which it stops doubling */
	SUBSCRIPTION_AS_KURRENTDB,    /* it never changes */
	SUBSCRIPTION_SETTINGS
};
#define SUBSCRIPTION_FIRST_OWN SUBSCRIPTION_RETRY_DELAY

enum subscription_strategy {
	SUBSCRIPTION_BY_TURNS,
	SUBSCRIPTION_TO_SINGLE,
	SUBSCRIPTION_PINNED,
	SUBSCRIPTION_BY_CORRELATION,
	SUBSCRIPTION_STRATEGIES
};

struct buf;

#define SUBSCRIPTION_ACL_MAX    500 /* bytes of JSON ... */
#define SUBSCRIPTION_FILTER_MAX 16384
#define SUBSCRIPTION_SETTINGS_SIZE                                 \
	(9 * SUBSCRIPTION_SETTINGS + 4 + SUBSCRIPTION_FILTER_MAX + \
	    SUBSCRIPTION_ACL_MAX)
#define SUBSCRIPTION_WHY_SIZE 200

/* Links are resolved on an index alone, until somebody says otherwise. */
#define SUBSCRIPTION_AS_STREAM (-1)

struct subscription_settings {
	int64_t numbers[SUBSCRIPTION_SETTINGS];
	enum subscription_strategy strategy;
	char acl[SUBSCRIPTION_ACL_MAX]; /* an $acl with "$r"; empty: none */
	size_t acl_len;
	char filter[SUBSCRIPTION_FILTER_MAX]; /* see filter_json.h; empty: none
					       */
	size_t filter_len;
};

/* What is known of a setting. */
struct subscription_member {
	const char *name;
	bool is_flag;
	int64_t otherwise, least; /* its value if it is not given; the least */
};
const struct subscription_member *subscription_member(
    enum subscription_setting);
const char *subscription_strategy_name(enum subscription_strategy);

/*
 * Read a JSON object, or nothing, which has the defaults.  Names are taken in
 * any case.  Unknown ones are ignored, unless they resemble a known one.  In
 * what was XML numbers are strings.  What is foreign may have settings, and
 * values, that are none here: these get their defaults.  ERR_INVALID: why is a
 * sentence that names the member.
 */
struct subscription_text {
	struct slice json;
	bool was_xml;
	bool is_foreign;    /* Event Store wrote it */
	bool has_acl;       /* out: "acl" is named, if only as null: none */
	unsigned int named; /* out: 1 << setting, for each that is given */
	char why[SUBSCRIPTION_WHY_SIZE];
};
enum err subscription_settings_read(
    struct subscription_settings *, struct subscription_text *);

/* Whether subscription_settings_read() could have made them. */
bool subscription_settings_fit(const struct subscription_settings *);

/* Whether a setting is printed: Rill's own are not if they are the default. */
bool subscription_settings_show(
    const struct subscription_settings *, enum subscription_setting);

static inline bool
subscription_settings_pin(const struct subscription_settings *s)
{
	return s->strategy == SUBSCRIPTION_PINNED ||
	       s->strategy == SUBSCRIPTION_BY_CORRELATION;
}

/* Add them as subscription_settings_read() takes them, on one line. */
void subscription_settings_print(
    struct buf *, const struct subscription_settings *);

/* The value of "acl" as it was given; empty: there is none. */
struct slice subscription_settings_acl(const struct subscription_settings *);

static inline struct slice
subscription_settings_filter(const struct subscription_settings *s)
{
	return slice(s->filter, s->filter_len);
}

/*
 * A record's bytes, and back; the length is returned.  ERR_CORRUPT.  That is
 * what versions without filters find settings to be that have one.
 */
size_t subscription_settings_encode(
    unsigned char *out, const struct subscription_settings *);
enum err subscription_settings_decode(
    struct subscription_settings *, struct slice);

/*
 * Those bytes lack what versions before 0.4 cannot read: Rill's own settings,
 * and whether a pinned group goes by correlation.  These functions add that.
 */
#define SUBSCRIPTION_OWN_SIZE \
	(9 * (SUBSCRIPTION_SETTINGS - SUBSCRIPTION_FIRST_OWN) + 1)
size_t subscription_settings_encode_own(
    unsigned char *out, const struct subscription_settings *);
enum err subscription_settings_decode_own(
    struct subscription_settings *, struct slice);

#endif
