#include "config.h"

#include "store/events/derived_name.h"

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
	return between(name, DERIVED_OUTPUT_PREFIX, "-result").n > 0;
}

struct slice
derived_name_subject(struct slice name)
{
	const struct slice subject = between(name, DERIVED_OUTPUT_PREFIX,
	    derived_name_is_result(name) ? "-result" : "-checkpoint");

	return slice_starts(subject, "$") ? slice("", 0) : subject;
}
