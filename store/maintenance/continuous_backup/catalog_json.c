#include "config.h"

#include <jansson.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/catalog_json.h"

/* A member of a struct: 64 bits that are not negative, or a longer string. */
struct field {
	const char *name; /* NULL ends a table; size is then the struct's */
	size_t offset, size;
	bool is_optional; /* a number that 0.5 neither writes nor keeps */
};

#define FIELD(type, name, member)                                \
	{                                                        \
		name, offsetof(struct type, member),             \
		    sizeof(((struct type *)NULL)->member), false \
	}
#define OPTIONAL(type, name, member)                                        \
	{                                                                   \
		name, offsetof(struct type, member), sizeof(uint64_t), true \
	}
#define BLOB(type)                                                        \
	FIELD(type, "blob", blob.id), FIELD(type, "chunks", blob.chunks), \
	    FIELD(type, "bytes", blob.bytes)
#define END(type)                                   \
	{                                           \
		NULL, 0, sizeof(struct type), false \
	}

static const struct field catalog_fields[] = {
    FIELD(catalog, "format", format),
    FIELD(catalog, "store", store),
    FIELD(catalog, "revision", revision),
    FIELD(catalog, "epoch", epoch),
    FIELD(catalog, "lastTimeline", last_timeline),
    OPTIONAL(catalog, "firstEvent", first_event),
    OPTIONAL(catalog, "topPosition", top_position),
    OPTIONAL(catalog, "chosenPosition", chosen_position),
    END(catalog),
};

static const struct field timeline_fields[] = {
    FIELD(timeline, "id", id),
    FIELD(timeline, "parent", parent),
    FIELD(timeline, "number", number),
    FIELD(timeline, "began", began),
    FIELD(timeline, "active", active),
    FIELD(timeline, "since", since),
    FIELD(timeline, "sincePosition", since_position),
    FIELD(timeline, "purged", purged),
    OPTIONAL(timeline, "lostFirst", lost_first),
    OPTIONAL(timeline, "lostEnd", lost_end),
    OPTIONAL(timeline, "seen", seen),
    OPTIONAL(timeline, "sharedTime", shared_time),
    OPTIONAL(timeline, "sharedPosition", shared_position),
    OPTIONAL(timeline, "lastList", last_list),
    OPTIONAL(timeline, "state", state),
    OPTIONAL(timeline, "origin", origin),
    OPTIONAL(timeline, "predecessor", predecessor),
    OPTIONAL(timeline, "predecessorBatch", predecessor_batch),
    OPTIONAL(timeline, "isUpgraded", is_upgraded),
    OPTIONAL(timeline, "pulse", pulse),
    OPTIONAL(timeline, "superseded", superseded),
    OPTIONAL(timeline, "finalBatch", final_batch),
    OPTIONAL(timeline, "finalPosition", final_position),
    OPTIONAL(timeline, "handover", handover),
    END(timeline),
};

static const struct field snapshot_fields[] = {
    FIELD(snapshot, "timeline", timeline),
    FIELD(snapshot, "revision", revision),
    FIELD(snapshot, "batch", batch),
    FIELD(snapshot, "sequence", sequence),
    FIELD(snapshot, "position", position),
    FIELD(snapshot, "time", time),
    FIELD(snapshot, "segmentBytes", segment_bytes),
    BLOB(snapshot),
    END(snapshot),
};

static const struct field segment_fields[] = {
    FIELD(stored_segment, "name", name),
    BLOB(stored_segment),
    FIELD(stored_segment, "holders", holders),
    FIELD(stored_segment, "released", released),
    END(stored_segment),
};

static const struct field holder_fields[] = {
    FIELD(holder, "timeline", timeline),
    FIELD(holder, "url", url),
    FIELD(holder, "offloads", offloads),
    OPTIONAL(holder, "folder", folder),
    OPTIONAL(holder, "run", run),
    OPTIONAL(holder, "isDisplaced", is_displaced),
    END(holder),
};

static const struct field erasure_fields[] = {
    FIELD(erasure_list, "revision", revision),
    BLOB(erasure_list),
    OPTIONAL(erasure_list, "timeline", timeline),
    OPTIONAL(erasure_list, "previous", previous),
    OPTIONAL(erasure_list, "sequence", sequence),
    END(erasure_list),
};

static const struct field dropped_fields[] = {
    FIELD(dropped_timeline, "id", id),
    FIELD(dropped_timeline, "finalPosition", final_position),
    END(dropped_timeline),
};

static size_t
struct_size(const struct field *f)
{
	while (f->name != NULL)
		f++;
	return f->size;
}

static json_t *
print_struct(const struct field *f, const char *item)
{
	json_t *o = json_object();
	int64_t number;

	for (; f->name != NULL; f++) {
		memcpy(&number, item + f->offset, sizeof(number));
		json_object_set_new(o, f->name,
		    f->size == sizeof(number) ? json_integer(number)
					      : json_string(item + f->offset));
	}
	return o;
}

static json_t *
print_list(const struct field *f, const void *items, size_t n)
{
	json_t *list = json_array();
	size_t i;

	for (i = 0; i < n; i++)
		json_array_append_new(list,
		    print_struct(f, (const char *)items + i * struct_size(f)));
	return list;
}

char *
catalog_json_print(const struct catalog *c)
{
	json_t *o = print_struct(catalog_fields, (const char *)c);
	char *text;

	json_object_set_new(o, "timelines",
	    print_list(timeline_fields, c->timelines, c->ntimelines));
	json_object_set_new(o, "snapshots",
	    print_list(snapshot_fields, c->snapshots, c->nsnapshots));
	json_object_set_new(o, "segments",
	    print_list(segment_fields, c->segments, c->nsegments));
	json_object_set_new(
	    o, "holders", print_list(holder_fields, c->holders, c->nholders));
	json_object_set_new(o, "erasures",
	    print_list(erasure_fields, c->erasures, c->nerasures));
	json_object_set_new(
	    o, "dropped", print_list(dropped_fields, c->dropped, c->ndropped));
	text = json_dumps(o, JSON_COMPACT);
	json_decref(o);
	if (text == NULL)
		abort(); /* as xmalloc() would */
	return text;
}

static bool
read_field(const struct field *f, char *item, const json_t *v)
{
	const int64_t number = json_integer_value(v);
	const size_t n = json_string_length(v);

	if (f->size == sizeof(number)) {
		memcpy(item + f->offset, &number, sizeof(number));
		return v == NULL ? f->is_optional
				 : json_is_integer(v) && number >= 0;
	}
	if (!json_is_string(v) || n >= f->size)
		return false;
	memcpy(item + f->offset, json_string_value(v), n + 1);
	return f->size != BLOB_ID_SIZE ||
	       strspn(item + f->offset, "0123456789abcdef") == BLOB_ID_SIZE - 1;
}

static bool
read_struct(const struct field *f, char *item, const json_t *o)
{
	while (
	    f->name != NULL && read_field(f, item, json_object_get(o, f->name)))
		f++;
	return f->name == NULL;
}

static void *
read_list(const struct field *f, const json_t *list, size_t *n, bool *is_valid)
{
	char *items = calloc(json_array_size(list) + 1, struct_size(f));

	*is_valid = *is_valid && items != NULL && json_is_array(list);
	for (*n = 0; *is_valid && *n < json_array_size(list); ++*n)
		*is_valid = read_struct(
		    f, items + *n * struct_size(f), json_array_get(list, *n));
	return items;
}

bool
catalog_json_read(struct catalog *c, struct slice text)
{
	json_t *o = json_loadb(text.p, text.n, 0, NULL);
	bool is_valid = read_struct(catalog_fields, (char *)c, o) &&
			c->format >= CATALOG_FORMAT_0_5 &&
			c->format <= CATALOG_FORMAT;
	size_t i;

	c->timelines = read_list(timeline_fields,
	    json_object_get(o, "timelines"), &c->ntimelines, &is_valid);
	c->snapshots = read_list(snapshot_fields,
	    json_object_get(o, "snapshots"), &c->nsnapshots, &is_valid);
	c->segments = read_list(segment_fields, json_object_get(o, "segments"),
	    &c->nsegments, &is_valid);
	c->holders = read_list(holder_fields, json_object_get(o, "holders"),
	    &c->nholders, &is_valid);
	c->erasures = read_list(erasure_fields, json_object_get(o, "erasures"),
	    &c->nerasures, &is_valid);
	if (json_object_get(o, "dropped") != NULL) /* 0.5 does not keep it */
		c->dropped = read_list(dropped_fields,
		    json_object_get(o, "dropped"), &c->ndropped, &is_valid);
	json_decref(o);
	for (i = 0; is_valid && i < c->ntimelines; i++)
		is_valid = c->timelines[i].state <= TIMELINE_DISPUTING;
	return is_valid && c->nholders <= CATALOG_MAX_HOLDERS;
}
