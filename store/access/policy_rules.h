/*
 * policy_rules - one document of stream policies, parsed: see docs/policies.md.
 *
 * It never changes, and threads may share it.  NULL stands for a document that
 * gives nobody any right.
 */
#ifndef STORE_ACCESS_POLICY_RULES_H
#define STORE_ACCESS_POLICY_RULES_H

#include <stdbool.h>

#include "lib/slice.h"

#define POLICY_RULES_MAX_BYTES ((size_t)1 << 20)

struct identity;
struct json_t;
struct policy_rules;

/* What decides one right to one stream.  It borrows from the rules. */
struct policy_match {
	struct slice prefix; /* of the rule; empty: a default decides */
	struct slice name;   /* of the policy; empty: there is no document */
	const struct json_t *roles;
};

/*
 * The caller frees the result.  The last valid document is cached by its text.
 * NULL: it is invalid, and *why is a static phrase.
 */
struct policy_rules *policy_rules_parse(struct slice text, const char **why);
void policy_rules_free(struct policy_rules **);

/*
 * A static phrase if a member that the document does not need resembles one
 * that it does, and was probably meant to count.  Else NULL.
 */
const char *policy_rules_find_misspelling(const struct policy_rules *);

/*
 * A static phrase if some rule can give its policy to none of the streams that
 * it was probably meant for.  Else NULL.
 */
const char *policy_rules_find_dead_rule(const struct policy_rules *);

/* right is "$r", "$w", "$d", "$mr" or "$mw"; the stream is no metastream. */
struct policy_match policy_rules_match(
    const struct policy_rules *, struct slice stream, const char *right);

/*
 * A rule that keeps the caller from reading some ordinary stream with a prefix.
 * If none does, the rule that matches the prefix itself.
 */
struct policy_match policy_rules_match_prefix(
    const struct policy_rules *, struct slice prefix, const struct identity *);

/* Names are exact.  "$all" leaves out the anonymous, and those only in $ops. */
bool policy_admits(const struct policy_match *, const struct identity *);

#endif
