#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "lib/spelling.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/access/system_damage.h"
#include "store/bdb/env.h"
#include "store/bdb/txn.h"
#include "store/events/field_erasure.h"
#include "store/events/name.h"
#include "store/events/tag_rule.h"
#include "store/read/stream.h"
#include "store/settings/acl.h"
#include "store/settings/retention.h"

/* Texts of JSON objects; empty: there is none. */
struct lists {
	struct slice user, system;
	struct slice categories; /* a list for each */
	struct slice tag_keys;   /* likewise */
};

struct defaults {
	unsigned int references; /* guarded by cache.mutex */
	uint64_t opening;        /* of the tables that it was read from */
	uint64_t stream_id;
	struct event event; /* only number and created are set */
	char *text;
	size_t text_len;
	struct lists lists;
	struct tag_rules *tag_rules; /* NULL: there are none */
	struct retention *retention; /* NULL: no category has any */
	bool is_closed; /* unusable, so that only $admins have rights */
};

static struct {
	struct mutex mutex;
	struct defaults *newest; /* what was read last; may be NULL */
} cache = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

static void
put_back(struct defaults *d)
{
	assert(mutex_is_held(&cache.mutex));
	if (d == NULL || --d->references > 0)
		return;
	free(d->tag_rules);
	retention_free(d->retention);
	free(d->text);
	free(d);
}

/* Give the defaults back and clear the pointer, which may be NULL. */
static void
release(struct defaults **dp)
{
	if (*dp == NULL)
		return;
	mutex_lock(&cache.mutex);
	put_back(*dp);
	mutex_unlock(&cache.mutex);
	*dp = NULL;
}

static struct defaults *
find_kept(const struct txn *tx, const struct stream *s)
{
	struct defaults *d;

	mutex_lock(&cache.mutex);
	d = cache.newest;
	if (d != NULL &&
	    (d->opening != env_opening(tx->env) || d->stream_id != s->id ||
		d->event.number != s->last))
		d = NULL;
	if (d != NULL)
		d->references++;
	mutex_unlock(&cache.mutex);
	return d;
}

/*
 * Keep what was read for later transactions.  A transaction that writes may
 * have read its own event, which is lost if it fails.
 */
static void
keep(struct txn *tx, struct defaults *d)
{
	if (tx->kind != TXN_READ)
		return;
	mutex_lock(&cache.mutex);
	put_back(cache.newest);
	cache.newest = d;
	d->references++;
	mutex_unlock(&cache.mutex);
}

/* The place for what a member sets.  NULL: the member is another. */
static struct slice *
find_place(struct lists *lists, struct slice name)
{
	if (json_says(name, slice_str("$userStreamAcl")))
		return &lists->user;
	if (json_says(name, slice_str("$systemStreamAcl")))
		return &lists->system;
	if (json_says(name, slice_str("$categoryAcl")))
		return &lists->categories;
	if (json_says(name, slice_str("$tagAcl")))
		return &lists->tag_keys;
	return NULL;
}

bool
defaults_have_tag_acl(struct slice data)
{
	struct lists lists;
	struct json_value v;
	struct json_iter it;
	struct slice name;

	if (!json_parse(&v, data, NULL) || v.kind != JSON_KIND_OBJECT)
		return false;
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &v);)
		if (find_place(&lists, name) == &lists.tag_keys)
			return true;
	return false;
}

/* fault->at counts from the beginning of the value. */
static bool
check_named_acls(
    struct json_value acls, const char *if_no_object, struct json_fault *fault)
{
	struct slice name;
	struct json_value v;
	struct json_iter it;

	if (acls.kind != JSON_KIND_OBJECT) {
		*fault = (struct json_fault){.why = if_no_object};
		return false;
	}
	json_iter_init(&it, acls);
	while (json_iter_member(&it, &name, &v))
		if (!acl_check(v, fault)) {
			fault->at += (size_t)(v.text.p - acls.text.p);
			return false;
		}
	return true;
}

/* Whether a value can stand in its place; fault->at as above. */
static bool
check_member(const struct lists *lists, const struct slice *place,
    struct json_value v, struct json_fault *fault)
{
	if (place == &lists->categories)
		return check_named_acls(v,
		    "\"$categoryAcl\" must be an object, such as "
		    "{\"order\": {\"$w\": \"shop\"}}",
		    fault);
	if (place == &lists->tag_keys)
		return check_named_acls(v,
		    "\"$tagAcl\" must be an object, such as "
		    "{\"customer\": {\"$r\": \"shop\"}}",
		    fault);
	return acl_check(v, fault);
}

static bool
read_lists(
    struct lists *lists, struct json_value document, struct json_fault *fault)
{
	struct slice name, *place;
	struct json_value v;
	struct json_iter it;

	json_iter_init(&it, document);
	while (json_iter_member(&it, &name, &v)) {
		if ((place = find_place(lists, name)) == NULL ||
		    v.kind == JSON_KIND_NULL)
			continue;
		if (!check_member(lists, place, v, fault)) {
			fault->at += (size_t)(v.text.p - document.text.p);
			return false;
		}
		*place = v.text;
	}
	return true;
}

static bool
read_document(struct lists *lists, struct slice data, struct json_fault *fault)
{
	struct json_value document;

	*lists = (struct lists){{"", 0}, {"", 0}, {"", 0}, {"", 0}};
	if (!json_parse(&document, data, fault)) {
		fault->why = json_syntax_error(data, fault);
		return false;
	}
	if (document.kind != JSON_KIND_OBJECT) {
		*fault = (struct json_fault){
		    .why = "settings must be a JSON object, such as "
			   "{\"$userStreamAcl\": {\"$r\": \"staff\"}}"};
		return false;
	}
	if (read_lists(lists, document, fault))
		return true;
	fault->at += (size_t)(document.text.p - data.p);
	return false;
}

bool
defaults_check(struct slice data, struct json_fault *fault)
{
	struct lists lists;

	return read_document(&lists, data, fault);
}

/* Whether streams can have a category of this name, given as in JSON. */
static bool
is_category(struct slice raw)
{
	struct buf name = {0};
	const char *why;
	bool is;

	json_unescape(&name, slice(raw.p - 1, raw.n + 2));
	is = !buf_failed(&name) && name_check(buf_slice(&name), &why) &&
	     !name_is_system(buf_slice(&name)) &&
	     memchr(name.p, '-', name.n) == NULL;
	buf_fini(&name);
	return is;
}

static bool
are_categories(struct json_value categories, struct json_fault *fault)
{
	struct slice name;
	struct json_value v;
	struct json_iter it;

	json_iter_init(&it, categories);
	while (json_iter_member(&it, &name, &v))
		if (!is_category(name)) {
			*fault = (struct json_fault){
			    .at = (size_t)(name.p - categories.text.p) - 1,
			    .why = "a category is the part of a stream name "
				   "before the first dash, such as \"order\" "
				   "in order-1"};
			return false;
		}
	return true;
}

/* What is wrong with a member of $tagAcl; NULL: nothing. */
static const char *
check_tag_acl(struct slice raw_key, struct json_value acl)
{
	struct buf key = {0};
	struct json_value list;
	struct json_iter it;
	struct slice right;
	bool is_key;

	json_unescape(&key, slice(raw_key.p - 1, raw_key.n + 2));
	is_key =
	    !buf_failed(&key) && key.n > 0 && memchr(key.p, ':', key.n) == NULL;
	buf_fini(&key);
	if (!is_key)
		return "a key is the part of a tag before the first colon, "
		       "such as \"customer\" in customer:17";
	for (json_iter_init(&it, acl); json_iter_member(&it, &right, &list);)
		if (!json_says(right, slice_str("$r")))
			return "a tag's access list can only have \"$r\"";
	return NULL;
}

static bool
are_tag_acls(struct json_value acls, struct json_fault *fault)
{
	struct json_value acl;
	struct json_iter it;
	struct slice key;
	const char *why;

	for (json_iter_init(&it, acls); json_iter_member(&it, &key, &acl);)
		if ((why = check_tag_acl(key, acl)) != NULL) {
			*fault = (struct json_fault){
			    .at = (size_t)(key.p - acls.text.p) - 1,
			    .why = why};
			return false;
		}
	return true;
}

/* fault->at counts from the beginning of the value. */
static bool
has_effect(struct slice name, struct json_value v, struct json_fault *fault)
{
	if (json_says(name, slice_str("$tagAcl")))
		return are_tag_acls(v, fault);
	if (json_says(name, slice_str(RETENTION_MEMBER)))
		return retention_check(v, fault) && are_categories(v, fault);
	if (json_says(name, slice_str(PERSONAL_FIELDS_MEMBER)))
		return v.kind == JSON_KIND_NULL || field_lists_check(v, fault);
	return !json_says(name, slice_str("$categoryAcl")) ||
	       are_categories(v, fault);
}

bool
defaults_have_effect(
    const struct json_value *document, struct json_fault *fault)
{
	static const struct spelling_name names[] = {
	    SPELLING_NAME("$userStreamAcl"),
	    SPELLING_NAME("$systemStreamAcl"),
	    SPELLING_NAME("$categoryAcl"),
	    SPELLING_NAME("$tagAcl"),
	    SPELLING_NAME(RETENTION_MEMBER),
	    SPELLING_NAME(TAG_RULES_MEMBER),
	    SPELLING_NAME(PERSONAL_FIELDS_MEMBER),
	};
	struct tag_rules rules;
	struct slice name;
	struct json_value v;
	struct json_iter it;

	if (!spelling_check(*document, names, ARRAY_SIZE(names), fault))
		return false;
	json_iter_init(&it, *document);
	while (json_iter_member(&it, &name, &v))
		if (!has_effect(name, v, fault)) {
			fault->at += (size_t)(v.text.p - document->text.p);
			return false;
		}
	return tag_rules_read(&rules, document, fault);
}

/*
 * Give rights to $admins only, until the event is corrected.  Who wrote it
 * wanted to close something, and was not told that the server does not
 * understand it.
 */
static void
close_all(struct defaults *d)
{
	static const char nobody[] =
	    "{\"$r\":[],\"$w\":[],\"$d\":[],\"$mr\":[],\"$mw\":[]}";

	d->is_closed = true;
	d->lists = (struct lists){
	    slice_str(nobody), slice_str(nobody), slice("", 0), slice("", 0)};
}

/*
 * Log that the event cannot be used.  Only transactions that read do so: they
 * keep the event, so it is logged once.
 */
static void
complain(const struct txn *tx, const struct event *ev, struct json_fault fault)
{
	struct line_column at = line_column_of(ev->data, fault.at);

	if (tx->kind == TXN_READ)
		log_error("defaults",
		    "event %" PRId64 " of " DEFAULTS_STREAM
		    " is invalid, so only $admins can access streams that have "
		    "no access list: line %zu, column %zu: %s",
		    ev->number, at.line, at.column, fault.why);
}

/* Invalid rules, which only an import can bring, count as none. */
static struct tag_rules *
read_tag_rules(struct slice data)
{
	struct json_value document;
	struct json_fault fault;
	struct tag_rules *rules;

	if (!json_parse(&document, data, NULL))
		return NULL;
	rules = xmalloc(sizeof(*rules));
	if (tag_rules_read(rules, &document, &fault) && rules->n > 0)
		return rules;
	free(rules);
	return NULL;
}

/*
 * Retention with any fault, which only an import can bring, counts as none:
 * what it hid by mistake would be scavenged.
 */
static enum err
read_retention(
    const struct txn *tx, const struct event *ev, struct retention **r)
{
	struct json_value document, v, found = {JSON_KIND_NULL, {"", 0}};
	struct json_fault fault;
	struct json_iter it;
	struct slice name;

	if (!json_parse(&document, ev->data, NULL))
		return ERR_OK;
	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str(RETENTION_MEMBER)))
			found = v;
	if (retention_check(found, &fault))
		return retention_read(found, r);
	if (tx->kind == TXN_READ)
		log_error("defaults",
		    RETENTION_MEMBER " in event %" PRId64 " of " DEFAULTS_STREAM
				     " is invalid and has no effect: %s",
		    ev->number, fault.why);
	return ERR_OK;
}

static enum err
read_defaults(struct txn *tx, const struct event *ev, struct defaults **out)
{
	struct defaults *d = xcalloc(1, sizeof(*d));
	struct json_fault fault;

	d->references = 1;
	d->opening = env_opening(tx->env);
	d->event.number = ev->number;
	d->event.created = ev->created;
	if ((d->text = malloc(ev->data.n + 1)) == NULL ||
	    read_retention(tx, ev, &d->retention) != ERR_OK) {
		free(d->text);
		free(d);
		return ERR_NO_MEMORY;
	}
	if ((d->text_len = ev->data.n) > 0)
		memcpy(d->text, ev->data.p, ev->data.n);
	if (!read_document(&d->lists, slice(d->text, ev->data.n), &fault)) {
		close_all(d);
		complain(tx, ev, fault);
	}
	d->tag_rules = read_tag_rules(ev->data);
	*out = d;
	return ERR_OK;
}

static enum err
read_newest(struct txn *tx, const struct stream *s, struct defaults **d)
{
	struct page *pg = page_new();
	enum err e =
	    system_damage_check(s->name, stream_event(tx, s, s->last, pg));

	if (e == ERR_OK)
		e = read_defaults(tx, &page_entry(pg, 0)->event, d);
	page_free(&pg);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	(*d)->stream_id = s->id;
	keep(tx, *d);
	return ERR_OK;
}

/*
 * Find the defaults, which the caller gives back by release().  *d is NULL if
 * there are none.
 */
static enum err
look_up_defaults(struct txn *tx, struct defaults **d)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(DEFAULTS_STREAM), &s);

	*d = NULL;
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return ERR_OK;
	if (e != ERR_OK)
		return e;
	if ((*d = find_kept(tx, &s)) == NULL)
		return read_newest(tx, &s, d);
	/* The event may have been hidden since it was read. */
	if (!stream_shows(&s, &(*d)->event))
		release(d);
	return ERR_OK;
}

static void
forget(struct txn *tx)
{
	release(&tx->defaults);
	policies_free(&tx->policies);
	tx->knows_defaults = tx->knows_policies = false;
}

enum err
defaults_get(struct txn *tx, const struct defaults **d)
{
	enum err e = ERR_OK;

	tx->forget = forget;
	if (!tx->knows_defaults)
		e = look_up_defaults(tx, &tx->defaults);
	tx->knows_defaults = e == ERR_OK;
	*d = tx->defaults;
	return e;
}

enum err
defaults_get_policies(struct txn *tx, const struct policies **p)
{
	static atomic_bool is_logged;
	enum err e = ERR_OK;

	tx->forget = forget;
	if (!tx->knows_policies)
		e = policies_read(tx, POLICIES_NOW, &tx->policies);
	tx->knows_policies = e == ERR_OK;
	*p = tx->policies;
	if (*p != NULL && (*p)->keeps_acls &&
	    !atomic_exchange(&is_logged, true))
		log_warn("policies", POLICIES_NOTICE);
	return e;
}

enum err
defaults_rewind(struct txn *tx, uint64_t end)
{
	struct page *pg = page_new();
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(DEFAULTS_STREAM), &s);

	forget(tx);
	tx->forget = forget;
	if (e == ERR_OK &&
	    (e = stream_rewind_with_hidden(tx, &s, end)) == ERR_OK &&
	    (e = stream_event(tx, &s, s.last, pg)) == ERR_OK)
		e = read_defaults(tx, &page_entry(pg, 0)->event, &tx->defaults);
	page_free(&pg);
	if (e == ERR_OK || e == ERR_NO_STREAM || e == ERR_DELETED ||
	    e == ERR_NO_EVENT)
		e = policies_read(tx, end, &tx->policies);
	tx->knows_defaults = tx->knows_policies = e == ERR_OK;
	if (e != ERR_OK)
		forget(tx);
	return e;
}

enum err
defaults_get_tag_rules(struct txn *tx, const struct tag_rules **rules)
{
	const struct defaults *d;
	enum err e = defaults_get(tx, &d);

	*rules = d != NULL ? d->tag_rules : NULL;
	return e;
}

enum err
defaults_add_retention(struct txn *tx, struct slice stream, struct settings *s)
{
	const struct defaults *d;
	struct slice category;
	enum err e;

	if (name_is_system(stream) || (category = name_category(stream)).n == 0)
		return ERR_OK;
	e = defaults_get(tx, &d);
	if (e == ERR_OK && d != NULL && d->retention != NULL)
		retention_apply(d->retention, category, s);
	return e;
}

enum err
defaults_get_retention(struct txn *tx, const struct retention **retention)
{
	const struct defaults *d;
	enum err e = defaults_get(tx, &d);

	*retention = e == ERR_OK && d != NULL ? d->retention : NULL;
	return e;
}

bool
defaults_are_in(struct slice stream)
{
	return slice_is(
	    name_is_meta(stream) ? name_base(stream) : stream, DEFAULTS_STREAM);
}

void
defaults_forget_if(struct txn *tx, struct slice stream)
{
	if (defaults_are_in(stream) || policies_are_in(stream))
		forget(tx);
}

/* The last ACL with this name in $categoryAcl or $tagAcl, for acl_find(). */
static struct slice
find_named_acl(struct slice acls, struct slice wanted)
{
	struct json_value object = {JSON_KIND_OBJECT, acls}, v;
	struct slice name, found = slice("", 0);
	struct json_iter it;

	if (acls.n == 0 || wanted.n == 0)
		return found;
	json_iter_init(&it, object);
	while (json_iter_member(&it, &name, &v))
		if (json_says(name, wanted))
			found = v.text;
	return found;
}

bool
defaults_find_of_category(const struct defaults *d, struct slice category,
    const char *right, struct json_value *list)
{
	if (d == NULL)
		return false;
	return acl_find(d->is_closed
			    ? d->lists.user
			    : find_named_acl(d->lists.categories, category),
	    right, list);
}

bool
defaults_find_of_ordinary(
    const struct defaults *d, const char *right, struct json_value *list)
{
	return d != NULL && acl_find(d->lists.user, right, list);
}

bool
defaults_find_of_tag_key(
    const struct defaults *d, struct slice key, struct json_value *list)
{
	if (d == NULL)
		return false;
	return acl_find(d->is_closed ? d->lists.user
				     : find_named_acl(d->lists.tag_keys, key),
	    "$r", list);
}

struct json_value
defaults_categories(const struct defaults *d)
{
	bool has_some = d != NULL && d->lists.categories.n > 0;

	return (struct json_value){
	    JSON_KIND_OBJECT, has_some ? d->lists.categories : slice_str("{}")};
}

enum defaults_of
defaults_find(const struct defaults *d, struct slice stream, const char *right,
    struct json_value *list)
{
	bool is_system = name_is_system(stream);

	if (d == NULL)
		return DEFAULTS_NONE;
	if (!is_system &&
	    acl_find(find_named_acl(d->lists.categories, name_category(stream)),
		right, list))
		return DEFAULTS_OF_CATEGORY;
	return acl_find(
		   is_system ? d->lists.system : d->lists.user, right, list)
		   ? DEFAULTS_OF_KIND
		   : DEFAULTS_NONE;
}

enum err
defaults_copy_personal_fields(struct txn *tx, void *fields)
{
	const struct defaults *d;
	struct json_fault fault;
	struct json_value v;
	const enum err e = defaults_get(tx, &d);

	buf_reset(fields);
	if (e != ERR_OK || d == NULL ||
	    !json_parse(&v, slice(d->text, d->text_len), NULL))
		return e;
	v = json_member(v, PERSONAL_FIELDS_MEMBER);
	if (field_lists_check(v, &fault))
		buf_add_slice(fields, v.text);
	return buf_error(fields);
}
