/*
 * env_overrides - those of KurrentDB's settings that this node was given.
 */
#ifndef LAUNCHER_SETTINGS_ENV_OVERRIDES_H
#define LAUNCHER_SETTINGS_ENV_OVERRIDES_H

#include <stdbool.h>
#include <stddef.h>

#include "launcher/settings/table.h"

#define OVERRIDES_MAX      1000
#define OVERRIDES_MAX_TEXT 4096 /* bytes of a name or a value in a file */

/* Later ones win. */
enum override_source {
	FROM_OTHER_JSON,
	FROM_JSON_FILE, /* the section KurrentDB of a file in config/ */
	FROM_YAML_FILE,
	FROM_KESTREL, /* a variable Kestrel__* */
	FROM_EVENTSTORE,
	FROM_KURRENTDB,
	FROM_FLAG
};

struct override {
	enum override_source source;
	const char *label; /* the name as the user wrote it, for messages */
	const char *name, *value;
	const char *variable; /* NAME, if the value was ${env:NAME} */
	struct setting_match match;
};

/* Zeroed, it is empty. */
struct overrides {
	struct override items[OVERRIDES_MAX];
	size_t n;
};

/*
 * Fills in match, and replaces a value ${env:NAME} by that variable's.  An
 * empty value counts as none, unless its kind says otherwise.  Dies beyond the
 * limit, or if the variable is not set.
 */
void overrides_add(struct overrides *, struct override);

/* Returns 2 if next, which may be NULL, was the flag's value; otherwise 1. */
int overrides_add_flag(struct overrides *, const char *word, const char *next);

void overrides_add_environment(struct overrides *);

/*
 * Call after all sources are added.  Drops empty values with what they
 * override, and unsets the variables, so that no child inherits a password.
 */
void overrides_finish(struct overrides *);

/* Any .NET program may have these: add them only beside KurrentDB's own. */
void overrides_add_kestrel_variables(struct overrides *);

/* Whether it is in the table, and shows that the node replaces KurrentDB. */
bool override_is_kurrentdbs(const struct override *);

/* How many do. */
size_t overrides_count_known(const struct overrides *);

bool overrides_have_source(const struct overrides *, enum override_source);

/*
 * Whether only Event Store 5 or older could have run with these: they have a
 * name that was dropped since, or its port for gossip, 2112, and none of the
 * later ways to handle TLS.
 */
bool overrides_are_v5(const struct overrides *);

/*
 * Log what becomes of each.  Dies, after naming all of them, if some are
 * invalid or refused, or are unknown and that is not allowed.
 */
void overrides_check(const struct overrides *);

/* Only log the unknown ones; dies on a flag, and on what looks like a typo. */
void overrides_check_strays(const struct overrides *);

/* The one that counts, or NULL.  The name must be in the table. */
const struct override *overrides_get(
    const struct overrides *, const char *name);

/* Its value, or a list's items with commas; these expect that overrides_check()
 * has passed. */
const char *overrides_text(
    const struct overrides *, const char *name, const char *otherwise);
bool overrides_bool(const struct overrides *, const char *name, bool otherwise);
int overrides_number(const struct overrides *, const char *name, int otherwise);

/* Die with the name and value of one that was given, and why it cannot be. */
void overrides_refuse(const struct overrides *, const char *name,
    const char *why) __attribute__((noreturn));

#endif
