/*
 * tag_rule - the rules in $settings that derive tags from events.
 *
 *   {"$tagRules": [{"category": "order", "tag": "customer",
 *                   "from": "/customer/id"}]}
 *
 * gives an event of order-1 the tag customer:17.  "customer" is that tag's key.
 * The rules of one key decide together which events its indexes have, so they
 * share an id: see store/index/settings.h.
 */
#ifndef STORE_EVENTS_TAG_RULE_H
#define STORE_EVENTS_TAG_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

#define TAG_RULES_MEMBER   "$tagRules"
#define TAG_RULES_MAX      50
#define TAG_RULES_MAX_TEXT 8000 /* bytes of all their strings */
#define TAG_RULE_MAX_KEY   64   /* bytes */

struct event;
struct json_fault;
struct json_value;

enum tag_rule_field {
	TAG_RULE_KEY,
	TAG_RULE_FROM,     /* a JSON Pointer */
	TAG_RULE_CATEGORY, /* empty: any */
	TAG_RULE_TYPE,     /* empty: any */
	TAG_RULE_IN,       /* "metadata"; else it is the data */
	TAG_RULE_FIELDS
};

/* The members of a rule in JSON. */
extern const char *const tag_rule_members[TAG_RULE_FIELDS];

struct tag_rule {
	struct {
		uint16_t at, n;
	} fields[TAG_RULE_FIELDS]; /* in the text */
	uint64_t digest;
};

/* It holds no pointers, so it can be copied. */
struct tag_rules {
	size_t n, text_len;
	struct tag_rule rules[TAG_RULES_MAX];
	char text[TAG_RULES_MAX_TEXT];
};

/*
 * Read the rules of a document of $settings.  False: there are none, and *error
 * says what is wrong at which offset of the document's text.
 */
bool tag_rules_read(struct tag_rules *, const struct json_value *document,
    struct json_fault *error);

/* A field of the ith rule, borrowed from the rules. */
struct slice tag_rules_field(
    const struct tag_rules *, size_t i, enum tag_rule_field);

/* What identifies the rules of a key, in any order; 0: it has none. */
uint64_t tag_rules_id(const struct tag_rules *, struct slice key);

struct tagged_event {
	struct slice stream;
	const struct event *event;
	struct slice key; /* only tags of this key are wanted; empty: all */
};

/*
 * Replace a list (tag.h) by an event's tags, explicit and derived, sorted.
 * Links and events of system streams have none.  rules may be NULL.
 */
void tag_rules_apply(
    const struct tag_rules *, const struct tagged_event *, struct buf *list);

/*
 * ERR_TOO_LARGE: the rules give an event more than TAG_MAX_TOTAL tags, counted
 * with its explicit ones.  It stops collecting them soon after.  ERR_NO_MEMORY.
 */
enum err tag_rules_check_count(
    const struct tag_rules *, const struct tagged_event *);

#endif
