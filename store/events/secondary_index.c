#include "config.h"

#include "store/events/name.h"
#include "store/events/secondary_index.h"

#define OF_CATEGORY SECONDARY_INDEX_PREFIX "ce-"
#define OF_TYPE     SECONDARY_INDEX_PREFIX "et-"
#define OF_TAG      SECONDARY_INDEX_PREFIX "tag-"

bool
secondary_index_exists(struct slice name)
{
	return slice_is(name, SECONDARY_INDEX_PREFIX "all") ||
	       slice_starts(name, OF_CATEGORY) || slice_starts(name, OF_TYPE) ||
	       secondary_index_tag(name).n > 0;
}

struct slice
secondary_index_tag(struct slice name)
{
	if (!slice_starts(name, OF_TAG))
		return slice("", 0);
	return slice_from(name, strlen(OF_TAG));
}

bool
secondary_index_has_stream(struct slice name, struct slice stream)
{
	return !name_is_system(stream) &&
	       (!slice_starts(name, OF_CATEGORY) ||
		   slice_eq(slice_from(name, strlen(OF_CATEGORY)),
		       slice(stream.p, slice_find(stream, '-'))));
}

bool
secondary_index_has_type(struct slice name, struct slice type)
{
	return !slice_starts(type, "$") &&
	       (!slice_starts(name, OF_TYPE) ||
		   slice_eq(slice_from(name, strlen(OF_TYPE)), type));
}

bool
secondary_index_source(struct slice name, struct index_name *index)
{
	if (slice_starts(name, OF_CATEGORY))
		*index = (struct index_name){.kind = INDEX_CATEGORY,
		    .of = slice_from(name, strlen(OF_CATEGORY))};
	else if (slice_starts(name, OF_TYPE))
		*index = (struct index_name){.kind = INDEX_TYPE,
		    .of = slice_from(name, strlen(OF_TYPE))};
	else
		*index = (struct index_name){
		    .kind = INDEX_TAG, .of = secondary_index_tag(name)};
	return index->of.n > 0 && index->of.n <= STREAM_MAX_NAME;
}
