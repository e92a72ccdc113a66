#include "config.h"

#include <string.h>

#include "store/events/index_name.h"
#include "lib/array_size.h"

static const struct {
	const char *prefix;
	enum index_kind kind;
} kinds[] = {
    {"$ce-", INDEX_CATEGORY},
    {"$et-", INDEX_TYPE},
    {"$bc-", INDEX_CORRELATION},
    {"$category-", INDEX_CATEGORY_STREAMS},
    {"$tag-", INDEX_TAG},
};
#define PREFIXES ARRAY_SIZE(kinds)

bool
index_name_parse(struct slice stream, struct index_name *name)
{
	size_t i;

	if (slice_is(stream, "$streams")) {
		*name = (struct index_name){INDEX_STREAMS, slice("", 0), 0};
		return true;
	}
	for (i = 0; i < PREFIXES; i++) {
		size_t n = strlen(kinds[i].prefix);

		if (stream.n == n || !slice_starts(stream, kinds[i].prefix))
			continue;
		*name = (struct index_name){
		    kinds[i].kind, slice_from(stream, n), 0};
		return true;
	}
	return false;
}

const char *
index_name_prefix(enum index_kind kind)
{
	size_t i;

	for (i = 0; i < PREFIXES; i++)
		if (kinds[i].kind == kind)
			return kinds[i].prefix;
	return "$streams";
}

bool
index_lists_streams(enum index_kind kind)
{
	return kind == INDEX_CATEGORY_STREAMS || kind == INDEX_STREAMS;
}
