#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/accounts/own_event.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"
#include "store/read/stream.h"
#include "store/read/stream_list.h"

#define TRIES       100
#define PAUSE_MS    10 /* a replica may not have the newest one yet */
#define PAGE_NAMES  100
#define MAX_FORMER  20
#define MAX_EARLIER 20 /* sources */

bool
projection_name_check(struct slice name, const char **why)
{
	*why = "A projection name must be 1 to 200 bytes long, must not begin "
	       "with $ and must not contain a slash.";
	return name.n > 0 && name.n <= PROJECTION_MAX_NAME &&
	       name.p[0] != '$' && memchr(name.p, '/', name.n) == NULL &&
	       name_check(name, why);
}

/* A projection's stream, or that of its copy; the name fits. */
static struct slice
stream_of(char out[STREAM_MAX_NAME], const char *prefix, struct slice name)
{
	const size_t n = strlen(prefix);

	memcpy(out, prefix, n);
	memcpy(out + n, name.p, name.n);
	return slice(out, n + name.n);
}

struct slice
projection_text(const json_t *object, const char *member)
{
	const json_t *v = json_object_get(object, member);

	return json_is_string(v)
		   ? slice(json_string_value(v), json_string_length(v))
		   : slice("", 0);
}

bool
projection_flag(const json_t *object, const char *member)
{
	return json_is_true(json_object_get(object, member));
}

int
projection_engine_version(const json_t *definition)
{
	const json_t *version = json_object_get(definition, "engineVersion");

	if (version == NULL)
		version = json_object_get(
		    json_object_get(definition, "moved"), "engine");
	return json_integer_value(version) == PROJECTION_ENGINE_2
		   ? PROJECTION_ENGINE_2
		   : PROJECTION_ENGINE_1;
}

void
projection_fini(struct projection *p)
{
	json_decref(p->definition);
	p->definition = NULL;
}

/* The same, but a deleted one is read, too, until its stream is removed. */
static enum err
read_any(struct store *st, struct slice name, struct projection *p)
{
	char stream[STREAM_MAX_NAME];
	struct buf data = {0};
	const char *why;
	enum err e;

	*p = (struct projection){.number = EVENT_NUMBER_NONE};
	if (!projection_name_check(name, &why))
		return ERR_NO_STREAM;
	e = own_event_read(
	    st, stream_of(stream, PROJECTION_STREAM, name), &data, &p->number);
	if (e == ERR_OK)
		p->definition =
		    json_loadb(data.p, data.n, JSON_ALLOW_NUL, NULL);
	if (e == ERR_OK && !json_is_object(p->definition)) {
		projection_fini(p);
		e = ERR_CORRUPT;
	}
	buf_fini(&data);
	return e;
}

enum err
projection_read(struct store *st, struct slice name, struct projection *p)
{
	enum err e = read_any(st, name, p);

	if (e != ERR_OK ||
	    !json_is_true(json_object_get(p->definition, "deleted")))
		return e;
	projection_fini(p);
	return ERR_NO_STREAM;
}

struct slice
projection_fault(const struct projection *p, const json_t *progress)
{
	const json_t *of = json_object_get(progress, "definition");

	return json_is_integer(of) && json_integer_value(of) == p->number
		   ? projection_text(progress, "fault")
		   : projection_text(p->definition, "sourceFault");
}

enum err
projection_progress(
    struct store *st, const struct projection *p, json_t **progress)
{
	struct slice run = projection_text(p->definition, "run");
	char stream[STREAM_MAX_NAME];
	struct buf data = {0};
	enum err e;

	*progress = NULL;
	if (run.n > GUID_TEXT_LEN)
		return ERR_OK;
	e = own_event_read(
	    st, stream_of(stream, PROJECTED_STREAM, run), &data, NULL);
	if (e == ERR_OK)
		*progress = json_loadb(data.p, data.n, 0, NULL);
	buf_fini(&data);
	return e == ERR_NO_STREAM
		   ? migrated_progress(
			 st, migrated_source(p->definition), progress)
		   : e;
}

json_t *
projection_copy_sources(const json_t *definition)
{
	json_t *copy =
		   json_deep_copy(json_object_get(definition, "definition")),
	       *options = json_object_get(copy, "options");

	json_object_set(copy, "byStream", json_object_get(copy, "byStreams"));
	json_object_set(
	    options, "includeLinks", json_object_get(options, "$includeLinks"));
	json_object_set(
	    options, "isBiState", json_object_get(options, "biState"));
	return copy;
}

/* A subsystem's version tells a migration that the dialect is KurrentDB's. */
static void
add_kurrentdb_members(json_t *copy, const json_t *definition)
{
	const json_t *sources = json_object_get(definition, "definition");

	json_object_update_missing_new(
	    copy, json_pack("{s:b, s:i, s:i}", "checkpointsDisabled", 0,
		      "epoch", -1, "version", 0));
	if (slice_is(projection_text(definition, "dialect"), "kurrentdb") ||
	    slice_is(projection_text(sources, "dialect"), "kurrentdb"))
		json_object_set_new(
		    copy, "projectionSubsystemVersion", json_integer(4));
}

static json_t *
print_copy(const json_t *definition)
{
	const json_t *config = json_object_get(definition, "config");
	json_t *copy = json_pack("{s:s, s:O?, s:O?, s:O?, s:b, s:o?, s:{s:O?}}",
	    "handlerType", "JS", "query", json_object_get(definition, "query"),
	    "mode", json_object_get(definition, "mode"), "enabled",
	    json_object_get(definition, "enabled"), "deleted",
	    json_is_true(json_object_get(definition, "deleted")),
	    "sourceDefinition", projection_copy_sources(definition), "runAs",
	    "name", json_object_get(definition, "login"));

	json_object_set(
	    copy, "version", json_object_get(definition, "changes"));
	json_object_set(copy, "earlierSources",
	    json_object_get(definition, "earlierSources"));
	json_object_set(copy, "run", json_object_get(definition, "run"));
	json_object_set(copy, "rights", json_object_get(definition, "rights"));
	json_object_set(copy, "earlierRights",
	    json_object_get(definition, "earlierRights"));
	json_object_set(copy, "epoch", json_object_get(definition, "epoch"));
	json_object_set_new(copy, "engineVersion",
	    json_integer(projection_engine_version(definition)));
	if (json_is_object(config))
		json_object_update_missing(copy, (json_t *)(uintptr_t)config);
	add_kurrentdb_members(copy, definition);
	return copy;
}

struct version {
	struct new_event event;
	struct append append;
};

/* Make an event of a JSON document, which is dropped; metadata may be NULL. */
static enum err
make_version(struct version *v, struct slice stream, json_t *document,
    const json_t *metadata)
{
	char *data = json_dumps(document, JSON_COMPACT),
	     *more = json_dumps(metadata, JSON_COMPACT);
	struct event ev = {.type = slice_str("$ProjectionUpdated"),
	    .flags = EVENT_DATA_IS_JSON};
	enum err e = ERR_NO_MEMORY;

	v->append = (struct append){.kind = APPEND_EVENTS,
	    .stream = stream,
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = &v->event,
	    .n = 1};
	if (more != NULL) {
		ev.metadata = slice_str(more);
		ev.flags |= EVENT_METADATA_IS_JSON;
	}
	if (data != NULL) {
		ev.data = slice_str(data);
		guid_random(&ev.id);
		e = new_event_init(&v->event, &ev);
	}
	free(data);
	free(more);
	json_decref(document);
	return e;
}

/* Write both or neither; but no copy where its stream was deleted for good. */
static enum err
write_with_copy(struct store *st, struct version *v, struct slice name,
    const json_t *definition)
{
	char stream[STREAM_MAX_NAME];
	struct version second;
	enum err e = make_version(&second,
	    stream_of(stream, PROJECTION_OUTPUT, name), print_copy(definition),
	    json_object_get(definition, "properties"));

	if (e != ERR_OK)
		return e;
	v->append.next = &second.append;
	e = submit_change(st, &(struct change){.appends = &v->append});
	v->append.next = NULL;
	if (e == ERR_DELETED && second.append.outcome == ERR_DELETED)
		e = submit_change(st, &(struct change){.appends = &v->append});
	new_event_fini(&second.event);
	return e;
}

static enum err
write_definition(struct store *st, struct slice name,
    const struct projection *p, struct slice audit)
{
	char stream[STREAM_MAX_NAME];
	struct version v;
	enum err e =
	    make_version(&v, stream_of(stream, PROJECTION_STREAM, name),
		json_incref(p->definition), NULL);

	if (e != ERR_OK)
		return e;
	v.append.expected = p->number;
	if (slice_is(projection_text(p->definition, "mode"), "Transient")) {
		e = submit_change(st, &(struct change){.appends = &v.append});
	} else {
		v.append.audit = audit;
		e = write_with_copy(st, &v, name, p->definition);
	}
	new_event_fini(&v.event);
	return e;
}

enum err
projection_replace(
    struct store *st, struct slice name, const struct projection *p)
{
	char stream[STREAM_MAX_NAME],
	    *text = json_dumps(p->definition, JSON_COMPACT);
	struct own_event ev = {
	    .stream = stream_of(stream, PROJECTION_STREAM, name),
	    .expected = p->number,
	    .type = "$ProjectionUpdated",
	    .is_json = true};
	enum err e;

	if (text == NULL)
		return ERR_NO_MEMORY;
	ev.data = slice_str(text);
	e = own_event_write(st, &ev);
	free(text);
	return e;
}

/* Record a run whose streams are to be removed, beside those before. */
static void
add_former_run(json_t *definition, const json_t *from)
{
	json_t *run = json_object_get(from, "run"),
	       *former = json_copy(json_object_get(from, "former"));

	if (run == NULL)
		return;
	if (former == NULL)
		former = json_array();
	json_array_append(former, run);
	if (json_array_size(former) > MAX_FORMER)
		json_array_remove(former, 0);
	json_object_set_new(definition, "former", former);
}

enum err
projection_create(
    struct store *st, struct slice name, json_t *definition, struct slice audit)
{
	int64_t expected = EXPECT_NO_STREAM;
	struct projection p;
	enum err e = read_any(st, name, &p);

	json_object_set(
	    definition, "first", json_object_get(definition, "run"));
	if (e == ERR_OK) {
		expected = p.number;
		if (!json_is_true(json_object_get(p.definition, "deleted")))
			e = ERR_TAKEN;
		add_former_run(definition, p.definition);
		projection_fini(&p);
	}
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	e = write_definition(st, name,
	    &(struct projection){.definition = definition, .number = expected},
	    audit);
	return e == ERR_WRONG_VERSION ? ERR_TAKEN : e;
}

static enum err
change_once(
    struct store *st, struct slice name, const struct projection_edit *edit)
{
	struct projection p;
	enum err e;

	if ((e = projection_read(st, name, &p)) != ERR_OK)
		return e;
	json_object_del(p.definition, "properties");
	if ((e = edit->make(p.definition, edit->arg)) == ERR_OK)
		e = write_definition(st, name, &p, edit->audit);
	projection_fini(&p);
	return e;
}

enum err
projection_change(
    struct store *st, struct slice name, const struct projection_edit *edit)
{
	enum err e;
	int i;

	for (i = 0; i < TRIES; i++) {
		e = change_once(st, name, edit);
		if (e != ERR_WRONG_VERSION)
			return e;
		clock_sleep_ms(PAUSE_MS);
	}
	return ERR_BUSY;
}

struct list {
	struct page *page;
	struct stream_list listing;
};

static enum err
read_names(struct txn *tx, void *arg)
{
	struct list *l = arg;

	page_reset(l->page);
	return stream_list_read(tx, &l->listing, l->page);
}

static enum err
visit_projection(
    struct store *st, struct slice stream, projection_each_f *each, void *arg)
{
	struct slice name = slice_from(stream, sizeof(PROJECTION_STREAM) - 1);
	struct projection p;
	enum err e = projection_read(st, name, &p);

	if (e == ERR_OK)
		each(arg, name, &p);
	projection_fini(&p);
	return e == ERR_NO_STREAM || e == ERR_CORRUPT ? ERR_OK : e;
}

enum err
projection_list(struct store *st, projection_each_f *each, void *arg)
{
	char after[STREAM_MAX_META_NAME];
	struct list l = {.page = page_new(),
	    .listing = {.who = identity_server(),
		.prefix = slice_str(PROJECTION_STREAM),
		.n = PAGE_NAMES}};
	enum err e;
	size_t i;

	do {
		e = transaction_read(st, read_names, &l);
		for (i = 0; e == ERR_OK && i < page_count(l.page); i++)
			e = visit_projection(
			    st, page_entry(l.page, i)->stream, each, arg);
		if (e != ERR_OK || l.listing.next.n == 0)
			break;
		memcpy(after, l.listing.next.p, l.listing.next.n);
		l.listing.after = slice(after, l.listing.next.n);
	} while (true);
	page_free(&l.page);
	return e;
}

static int
compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Of the keys of an object, which are dropped. */
static void
visit_first_names(json_t *names, const struct projection_names *q)
{
	const char *sorted[2 * PAGE_NAMES], *name;
	json_t *value;
	size_t i, n = 0;

	json_object_foreach(names, name, value)
		if (n < ARRAY_SIZE(sorted))
			sorted[n++] = name;
	qsort(sorted, n, sizeof(sorted[0]), compare_names);
	for (i = 0; i < n && i < PAGE_NAMES; i++)
		q->each(q->arg, slice_str(sorted[i]));
	json_decref(names);
}

enum err
projection_partitions(struct store *st, const struct projection_names *q)
{
	struct buf prefix = {0};
	struct list l = {.page = page_new(),
	    .listing = {.who = identity_server(), .n = PAGE_NAMES}};
	json_t *names = json_object();
	struct slice name;
	size_t before, i;
	enum err e = ERR_NO_MEMORY;

	buf_add_str(&prefix, PROJECTED_STREAM);
	buf_add_slice(&prefix, projection_text(q->definition, "run"));
	buf_add_char(&prefix, '/');
	before = prefix.n;
	buf_add_slice(&prefix, q->prefix);
	l.listing.prefix = buf_slice(&prefix);
	if (!buf_failed(&prefix))
		e = migrated_partitions(
		    st, migrated_source(q->definition), q->prefix, names);
	if (e == ERR_OK)
		e = transaction_read(st, read_names, &l);
	for (i = 0; e == ERR_OK && i < page_count(l.page); i++) {
		name = slice_from(page_entry(l.page, i)->stream, before);
		if (name.n > 0)
			json_object_setn_new(
			    names, name.p, name.n, json_true());
	}
	visit_first_names(names, q);
	page_free(&l.page);
	buf_fini(&prefix);
	return e;
}

void
projection_save_sources(json_t *definition)
{
	json_t *sources = json_object_get(definition, "definition"),
	       *earlier = json_object_get(definition, "earlierSources");
	size_t i;

	if (!json_is_object(sources))
		sources =
		    json_object_get(migrated_source(definition), "sources");
	if (sources == NULL)
		return;
	for (i = 0; i < json_array_size(earlier); i++)
		if (json_equal(json_array_get(earlier, i), sources))
			return;
	if (i == 0)
		json_object_set_new(
		    definition, "earlierSources", json_pack("[O]", sources));
	else
		json_array_append(earlier, sources);
	/* The oldest give way to an unknown one, which counts as fromAll(). */
	if (i == MAX_EARLIER) {
		json_array_remove(earlier, 0);
		json_array_set_new(earlier, 0, json_object());
	}
}

void
projection_new_run(json_t *definition)
{
	char text[GUID_TEXT_LEN + 1];
	struct guid run;

	add_former_run(definition, definition);
	json_object_del(definition, "earlierSources");
	guid_random(&run);
	guid_print(text, &run);
	json_object_set_new(definition, "run", json_string(text));
}
