/*
 * group - the settings of a consumer group.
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

/* Numbers and flags, in the order in which they are printed. */
enum group_setting {
	GROUP_RESOLVES_LINKS,
	GROUP_START,   /* a place; below 0: only what comes from now on */
	GROUP_TIMEOUT, /* ms */
	GROUP_STATISTICS,
	GROUP_RETRIES,
	GROUP_LIVE_BUFFER,
	GROUP_BUFFER,
	GROUP_BATCH,
	GROUP_PREFER_ROUND_ROBIN, /* whether that is the strategy */
	GROUP_CHECKPOINT_AFTER,
	GROUP_CHECKPOINT_MIN,
	GROUP_CHECKPOINT_MAX,
	GROUP_CONSUMERS,

	/* Rill's own.  An update that does not name them keeps them. */
	GROUP_RETRY_DELAY,     /* ms before the first retry */
	GROUP_MAX_RETRY_DELAY, /* ms at which it stops doubling */
	GROUP_AS_KURRENTDB,    /* it never changes */
	GROUP_SETTINGS
};
#define GROUP_FIRST_OWN GROUP_RETRY_DELAY

enum group_strategy {
	GROUP_ROUND_ROBIN,
	GROUP_TO_SINGLE,
	GROUP_PINNED,
	GROUP_BY_CORRELATION,
	GROUP_STRATEGIES
};

struct buf;

#define GROUP_ACL_MAX    500 /* bytes of JSON ... */
#define GROUP_FILTER_MAX 16384
#define GROUP_SETTINGS_SIZE \
	(9 * GROUP_SETTINGS + 4 + GROUP_FILTER_MAX + GROUP_ACL_MAX)
#define GROUP_WHY_SIZE 200

/* Links are resolved on an index alone, until somebody says otherwise. */
#define GROUP_AS_STREAM (-1)

struct group_settings {
	int64_t numbers[GROUP_SETTINGS];
	enum group_strategy strategy;
	char acl[GROUP_ACL_MAX]; /* an $acl with "$r"; empty: none */
	size_t acl_len;
	char filter[GROUP_FILTER_MAX]; /* see filter_json.h; empty: none */
	size_t filter_len;
};

/* What is known of a setting. */
struct group_setting_info {
	const char *name;
	bool is_flag;
	int64_t fallback, min; /* its default value, and its minimum */
};
const struct group_setting_info *group_setting_info(enum group_setting);
const char *group_strategy_name(enum group_strategy);

/*
 * Read a JSON object, or nothing, which has the defaults.  Names are
 * case-insensitive.  Unknown ones are ignored, unless they resemble a known
 * one.  In what was XML numbers are strings.  What is foreign may have
 * settings, and values, that are none here: these get their defaults.
 * ERR_INVALID: why is a sentence that names the member.
 */
struct group_json {
	struct slice json;
	bool was_xml;
	bool is_foreign;    /* Event Store wrote it */
	bool has_acl;       /* out: "acl" is named, if only as null: none */
	unsigned int named; /* out: 1 << setting, for each that is given */
	char why[GROUP_WHY_SIZE];
};
enum err group_settings_parse(struct group_settings *, struct group_json *);

/* Whether group_settings_parse() could have made them. */
bool group_settings_valid(const struct group_settings *);

/* Whether a setting is printed: Rill's own are not if they are the default. */
bool group_settings_show(const struct group_settings *, enum group_setting);

static inline bool
group_settings_pin(const struct group_settings *s)
{
	return s->strategy == GROUP_PINNED ||
	       s->strategy == GROUP_BY_CORRELATION;
}

/* Add them as group_settings_parse() reads them, on one line. */
void group_settings_print(struct buf *, const struct group_settings *);

/* The value of "acl" as it was given; empty: there is none. */
struct slice group_settings_acl(const struct group_settings *);

static inline struct slice
group_settings_filter(const struct group_settings *s)
{
	return slice(s->filter, s->filter_len);
}

/*
 * A record's bytes, and back; the length is returned.  ERR_CORRUPT.  That is
 * what versions without filters find settings to be that have one.
 */
size_t group_settings_encode(unsigned char *out, const struct group_settings *);
enum err group_settings_decode(struct group_settings *, struct slice);

/*
 * Those bytes lack what versions before 0.4 cannot read: Rill's own settings,
 * and whether a pinned group goes by correlation.  These functions add that.
 */
#define GROUP_OWN_SIZE (9 * (GROUP_SETTINGS - GROUP_FIRST_OWN) + 1)
size_t group_settings_encode_own(
    unsigned char *out, const struct group_settings *);
enum err group_settings_decode_own(struct group_settings *, struct slice);

#endif
