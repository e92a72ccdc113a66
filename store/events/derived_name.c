#include "config.h"

#include "store/events/derived_name.h"
#include "store/events/name.h"
#include "store/events/secondary_index.h"
#include "store/events/tag.h"

/* Empty: the name has another form. */
static struct slice
between(struct slice name, const char *prefix, const char *suffix)
{
	const size_t before = strlen(prefix), after = strlen(suffix);

	if (name.n <= before + after || !slice_starts(name, prefix) ||
	    !slice_is(slice_from(name, name.n - after), suffix))
		return slice("", 0);
	return slice(name.p + before, name.n - before - after);
}

bool
derived_name_is_parked(struct slice name)
{
	return between(name, DERIVED_GROUP_PREFIX, "-parked").n > 0;
}

bool
derived_name_is_result(struct slice name)
{
	return between(name, DERIVED_OUTPUT_PREFIX, "-result").n > 0 ||
	       between(name, DERIVED_OUTPUT_PREFIX, "-state").n > 0;
}

struct slice
derived_name_subject(struct slice name)
{
	struct slice subject = between(name, DERIVED_OUTPUT_PREFIX, "-result");

	if (subject.n == 0)
		subject = between(name, DERIVED_OUTPUT_PREFIX, "-state");
	if (subject.n == 0)
		subject = between(name, DERIVED_OUTPUT_PREFIX, "-checkpoint");
	return slice_starts(subject, "$") ? slice("", 0) : subject;
}

/* A tag without a colon has no key, and is all value. */
static size_t
value_in_tag(struct slice name, const char *prefix)
{
	const struct slice key = tag_key(slice_from(name, strlen(prefix)));

	return strlen(prefix) + key.n + (key.n > 0);
}

static size_t
value_in_source(struct slice name)
{
	const char *tags = index_name_prefix(INDEX_TAG);
	size_t separator = name.n;

	if (slice_starts(name, tags))
		return value_in_tag(name, tags);
	if (slice_starts(name, SECONDARY_INDEX_PREFIX "tag-"))
		return value_in_tag(name, SECONDARY_INDEX_PREFIX "tag-");
	if (slice_starts(name, USER_INDEX_PREFIX))
		separator = slice_find(name, ':');
	else if (derived_name_is_result(name) ||
		 derived_name_subject(name).n > 0 ||
		 slice_starts(name, NAME_OF_STATES) ||
		 slice_starts(name, index_name_prefix(INDEX_CORRELATION)))
		separator = slice_find(name, '-');
	return separator < name.n ? separator + 1 : name.n;
}

/* The group's name follows "::", which its stream's name may contain too. */
size_t
derived_name_value_at(struct slice name)
{
	const struct slice base = name_is_meta(name) ? name_base(name) : name;
	struct slice rest = base;
	size_t n, at;

	while (slice_starts(rest, DERIVED_GROUP_PREFIX))
		rest = slice_from(rest, strlen(DERIVED_GROUP_PREFIX));
	if (rest.n == base.n)
		return name.n - base.n + value_in_source(base);
	for (n = 1; n < rest.n; n++)
		if (slice_starts(slice_from(rest, n), "::") &&
		    (at = value_in_source(slice(rest.p, n))) < n)
			return name.n - rest.n + at;
	return name.n;
}
