#include "config.h"

#include "lib/be.h"
#include "lib/guid.h"
#include "lib/json/pointer.h"
#include "lib/json/string.h"
#include "store/events/event_record.h"
#include "store/events/name.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"

#define EXAMPLE "{\"tag\": \"customer\", \"from\": \"/customer/id\"}"

const char *const tag_rule_members[TAG_RULE_FIELDS] = {
    [TAG_RULE_KEY] = "tag",
    [TAG_RULE_FROM] = "from",
    [TAG_RULE_CATEGORY] = "category",
    [TAG_RULE_TYPE] = "type",
    [TAG_RULE_IN] = "in",
};

struct slice
tag_rules_field(const struct tag_rules *all, size_t i, enum tag_rule_field f)
{
	const struct tag_rule *r = &all->rules[i];

	return slice(all->text + r->fields[f].at, r->fields[f].n);
}

/* Returns what is wrong with the text of a field, or NULL. */
static const char *
check_field(enum tag_rule_field f, struct slice text)
{
	const char *why;

	if (f == TAG_RULE_KEY &&
	    (!name_check(text, &why) || text.n > TAG_RULE_MAX_KEY ||
		slice_find(text, ':') < text.n ||
		slice_find(text, ',') < text.n))
		return "a rule's \"tag\" must have 1 to 64 bytes, and no "
		       "colon, "
		       "comma or control character";
	if (f == TAG_RULE_FROM && !json_pointer_is_valid(text))
		return "a rule's \"from\" must be a JSON Pointer of at most "
		       "500 "
		       "bytes, such as \"/customer/id\"";
	if (f == TAG_RULE_CATEGORY &&
	    (!name_check(text, &why) || name_is_system(text) ||
		slice_find(text, '-') < text.n))
		return "a category is the part of a stream name before the "
		       "first dash, such as \"order\" in order-1";
	if (f == TAG_RULE_IN && !slice_is(text, "data") &&
	    !slice_is(text, "metadata"))
		return "a rule's \"in\" must be \"data\" or \"metadata\"";
	return text.n == 0 ? "a rule's \"type\" must not be empty" : NULL;
}

/* Add a member to the rule that is being read.  Returns as check_field(). */
static const char *
read_field(struct tag_rules *all, struct slice name, struct json_value v)
{
	struct buf text = {.p = all->text + all->text_len,
	    .size = sizeof(all->text) - all->text_len};
	struct tag_rule *r = &all->rules[all->n];
	enum tag_rule_field f = 0;

	while (f < TAG_RULE_FIELDS &&
	       !json_says(name, slice_str(tag_rule_members[f])))
		f++;
	if (f == TAG_RULE_FIELDS || v.kind != JSON_KIND_STRING)
		return "a tag rule can only have the strings \"tag\", "
		       "\"from\", "
		       "\"category\", \"type\" and \"in\"";
	if (v.text.n > text.size)
		return "the strings of all tag rules can total at most 8000 "
		       "bytes";
	r->fields[f].at = (uint16_t)all->text_len;
	r->fields[f].n = (uint16_t)json_keep(&text, v.text).n;
	all->text_len += text.n;
	return check_field(f, buf_slice(&text));
}

static bool
reads_metadata(const struct tag_rules *all, size_t i)
{
	return slice_is(tag_rules_field(all, i, TAG_RULE_IN), "metadata");
}

/* The digest is stored in keys, so it must never change. */
static uint64_t
digest_rule(const struct tag_rules *all, size_t i)
{
	unsigned char raw[TAG_RULE_IN * sizeof(struct guid) + 1];
	struct guid digest;
	enum tag_rule_field f;

	for (f = 0; f < TAG_RULE_IN; f++) {
		guid_from_name(&digest, tag_rules_field(all, i, f));
		memcpy(raw + f * sizeof(digest), digest.b, sizeof(digest));
	}
	raw[sizeof(raw) - 1] = reads_metadata(all, i);
	guid_from_name(&digest, slice(raw, sizeof(raw)));
	return be_get64(digest.b);
}

/* Returns what is wrong, or NULL; *at moves to where that is. */
static const char *
read_rule(struct tag_rules *all, struct json_value object, const char **at)
{
	struct tag_rule *r = &all->rules[all->n];
	const char *why = NULL;
	struct json_value v;
	struct json_iter it;
	struct slice name;

	*at = object.text.p;
	if (all->n == TAG_RULES_MAX)
		return "there can be at most 50 tag rules";
	*r = (struct tag_rule){.digest = 0};
	for (json_iter_init(&it, object); json_iter_member(&it, &name, &v);)
		if ((why = read_field(all, name, v)) != NULL) {
			*at = name.p - 1;
			return why;
		}
	if (r->fields[TAG_RULE_KEY].n == 0 || r->fields[TAG_RULE_FROM].n == 0)
		return "a tag rule needs \"tag\" and \"from\", as in " EXAMPLE;
	r->digest = digest_rule(all, all->n++);
	return NULL;
}

bool
tag_rules_read(struct tag_rules *all, const struct json_value *document,
    struct json_fault *error)
{
	struct json_value v, list = {.kind = JSON_KIND_NULL};
	const char *why = NULL, *at;
	struct json_iter it;
	struct slice name;

	all->n = all->text_len = 0;
	for (json_iter_init(&it, *document); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str(TAG_RULES_MEMBER)))
			list = v;
	if (list.kind == JSON_KIND_NULL)
		return true;
	at = list.text.p;
	if (list.kind != JSON_KIND_ARRAY)
		why = "\"" TAG_RULES_MEMBER "\" must be an array, such as "
		      "[" EXAMPLE "]";
	for (json_iter_init(&it, list); why == NULL && json_iter_next(&it, &v);)
		why = read_rule(all, v, &at);
	if (why == NULL)
		return true;
	all->n = 0;
	*error = (struct json_fault){
	    .at = (size_t)(at - document->text.p), .why = why};
	return false;
}

uint64_t
tag_rules_id(const struct tag_rules *all, struct slice key)
{
	uint64_t sum = 0, has_any = 0;
	size_t i;

	for (i = 0; all != NULL && i < all->n; i++)
		if (slice_eq(tag_rules_field(all, i, TAG_RULE_KEY), key)) {
			sum += all->rules[i].digest;
			has_any = 1;
		}
	return sum | has_any;
}

/* The tags that rules are adding. */
struct derivation {
	struct slice key; /* of the current rule */
	struct buf *list;
	bool is_limited; /* to TAG_MAX_TOTAL */
	bool is_over_limit;
	size_t added; /* duplicates too */
};

static void
check_limit(struct derivation *d)
{
	struct slice rest, tag;
	size_t n = 0;

	tag_list_sort(d->list);
	if (buf_failed(d->list))
		return;
	for (rest = buf_slice(d->list); tag_list_next(&rest, &tag);)
		n++;
	d->is_over_limit = n > TAG_MAX_TOTAL;
}

/* A json_pointer_each_f. */
static void
add_derived(void *arg, struct slice value)
{
	struct derivation *d = arg;
	char tag[TAG_MAX_BYTES];

	if (d->is_over_limit || value.n == 0 ||
	    d->key.n + 1 + value.n > sizeof(tag))
		return;
	memcpy(tag, d->key.p, d->key.n);
	tag[d->key.n] = ':';
	memcpy(tag + d->key.n + 1, value.p, value.n);
	tag_list_add(d->list, slice(tag, d->key.n + 1 + value.n));
	if (d->is_limited && ++d->added % (4 * (size_t)TAG_MAX_TOTAL) == 0)
		check_limit(d);
}

static bool
is_any_or(struct slice wanted, struct slice actual)
{
	return wanted.n == 0 || slice_eq(wanted, actual);
}

static void
apply_rule(const struct tag_rules *all, size_t i, const struct tagged_event *te,
    struct derivation *d)
{
	const struct event *ev = te->event;
	struct json_value document;

	d->key = tag_rules_field(all, i, TAG_RULE_KEY);
	if (is_any_or(te->key, d->key) &&
	    is_any_or(tag_rules_field(all, i, TAG_RULE_TYPE), ev->type) &&
	    is_any_or(tag_rules_field(all, i, TAG_RULE_CATEGORY),
		name_category(te->stream)) &&
	    json_parse(&document,
		reads_metadata(all, i) ? ev->metadata : ev->data, NULL) &&
	    !json_pointer_each(document, tag_rules_field(all, i, TAG_RULE_FROM),
		add_derived, d))
		buf_fail(d->list);
}

static void
keep_only_key(struct buf *list, struct slice key)
{
	struct slice rest = buf_slice(list), tag;

	list->n = 0;
	while (tag_list_next(&rest, &tag))
		if (slice_eq(tag_key(tag), key)) {
			memmove(list->p + list->n, tag.p - 1, 1 + tag.n);
			list->n += 1 + tag.n;
		}
}

static void
collect_tags(const struct tag_rules *all, const struct tagged_event *te,
    struct derivation *d)
{
	size_t i;

	if (name_is_system(te->stream) || slice_is(te->event->type, "$>"))
		return;
	tag_list_add_explicit(d->list, te->event->metadata);
	if (te->key.n > 0 && !buf_failed(d->list))
		keep_only_key(d->list, te->key);
	for (i = 0; all != NULL && i < all->n && !d->is_over_limit; i++)
		apply_rule(all, i, te, d);
}

void
tag_rules_apply(const struct tag_rules *all, const struct tagged_event *te,
    struct buf *list)
{
	buf_reset(list);
	collect_tags(all, te, &(struct derivation){.list = list});
	tag_list_sort(list);
}

enum err
tag_rules_check_count(
    const struct tag_rules *all, const struct tagged_event *te)
{
	/* A value takes two bytes or more, so small events need no parsing. */
	const size_t max_values =
	    (te->event->data.n + te->event->metadata.n) / 2;
	struct buf list = {0};
	struct derivation d = {.list = &list, .is_limited = true};
	enum err e;

	if (all == NULL ||
	    max_values * all->n + TAG_MAX_EXPLICIT <= TAG_MAX_TOTAL)
		return ERR_OK;
	collect_tags(all, te, &d);
	if (d.added + TAG_MAX_EXPLICIT > TAG_MAX_TOTAL)
		check_limit(&d);
	e = d.is_over_limit ? ERR_TOO_LARGE : buf_error(&list);
	buf_fini(&list);
	return e;
}
