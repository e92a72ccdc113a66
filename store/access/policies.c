#include "config.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "store/access/policies.h"
#include "store/access/system_damage.h"
#include "store/read/stream.h"

/* Searched for a valid one; beyond that, nothing is open. */
#define MAX_EVENTS 64

#define RIGHTS(readers, writers)                           \
	"{\"$r\":[\"" readers "\"],\"$w\":[\"" writers     \
	"\"],\"$d\":[\"" writers "\"],\"$mr\":[\"" readers \
	"\"],\"$mw\":[\"" writers "\"]}"
#define INDEX(prefix) \
	"{\"startsWith\":\"" prefix "\",\"policy\":\"projectionsDefault\"}"

/* Scripts that edit KurrentDB's default rely on these names. */
/* clang-format off */
static const char default_policy[] =
    "{\"streamPolicies\":{"
    "\"publicDefault\":" RIGHTS("$all", "$all") ","
    "\"adminsDefault\":" RIGHTS("$admins", "$admins") ","
    "\"projectionsDefault\":" RIGHTS("$all", "$admins") "},"
    "\"streamRules\":[" INDEX("$et-") "," INDEX("$ce-") "," INDEX("$bc-") ","
    INDEX("$category-") "," INDEX("$streams") "],"
    "\"defaultStreamRules\":{\"userStreams\":\"publicDefault\","
    "\"systemStreams\":\"adminsDefault\"}}";
/* clang-format on */

static _Atomic enum conf_policy_type default_type;

/* What the two streams say. */
struct search {
	uint64_t end; /* as for policies_read() */
	enum policies_mode mode;
	bool has_policy; /* valid or not */
	struct policy_rules *rules;
	bool was_written; /* ever: the stream that was searched last */
};

void
policies_set_default(enum conf_policy_type type)
{
	atomic_store(&default_type, type);
}

enum conf_policy_type
policies_get_default(void)
{
	return atomic_load(&default_type);
}

enum policies_mode
policies_mode_of(const struct event *ev)
{
	struct slice name, type = slice("", 0);
	struct json_value v;
	struct json_iter it;

	if (ev->data.n > POLICY_RULES_MAX_BYTES)
		return POLICIES_ADMINS_ONLY;
	if (!slice_is(ev->type, POLICIES_MODE_TYPE) ||
	    !json_parse(&v, ev->data, NULL))
		return POLICIES_UNSET;
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str("streamAccessPolicyType")))
			type = v.kind == JSON_KIND_STRING
				   ? slice(v.text.p + 1, v.text.n - 2)
				   : slice("", 0);
	if (json_says(type, slice_str("acl")))
		return POLICIES_OFF;
	if (json_says(type, slice_str("streampolicy")))
		return POLICIES_ON;
	return json_says(type, slice_str("system-fallback"))
		   ? POLICIES_ADMINS_ONLY
		   : POLICIES_UNSET;
}

static const char *
find_mode_fault(const struct event *ev)
{
	if (ev->data.n > POLICY_RULES_MAX_BYTES)
		return "it is larger than 1 MiB";
	if (policies_mode_of(ev) == POLICIES_UNSET)
		return "the type must be " POLICIES_MODE_TYPE
		       ", and \"streamAccessPolicyType\" must be "
		       "\"streampolicy\" or \"acl\"";
	return NULL;
}

static const char *
find_document_fault(const struct event *ev)
{
	struct policy_rules *rules;
	const char *why;

	if (!slice_is(ev->type, POLICIES_TYPE))
		return "the type must be " POLICIES_TYPE
		       " (in a shell, between single quotes)";
	if ((rules = policy_rules_parse(ev->data, &why)) == NULL)
		return why;
	if ((why = policy_rules_find_misspelling(rules)) == NULL)
		why = policy_rules_find_dead_rule(rules);
	policy_rules_free(&rules);
	return why;
}

const char *
policies_find_fault(struct slice stream, const struct event *ev)
{
	if (slice_is(ev->type, POLICIES_TYPE) &&
	    !slice_is(stream, POLICIES_STREAM))
		return "a policy counts only in the stream " POLICIES_STREAM;
	if (slice_is(ev->type, POLICIES_MODE_TYPE) &&
	    !slice_is(stream, POLICIES_MODE_STREAM))
		return "the type " POLICIES_MODE_TYPE
		       " counts only in the stream " POLICIES_MODE_STREAM;
	if (slice_is(stream, POLICIES_MODE_STREAM))
		return find_mode_fault(ev);
	return slice_is(stream, POLICIES_STREAM) ? find_document_fault(ev)
						 : NULL;
}

/* Every transaction meets it, but it is logged once. */
static void
log_invalid(const char *stream, const struct event *ev)
{
	static _Atomic uint64_t logged_end;

	if (ev->position < atomic_load(&logged_end))
		return;
	atomic_store(&logged_end, ev->position + 1);
	log_warn("policies", "event %" PRId64 " of %s is ignored: %s",
	    ev->number, stream, policies_find_fault(slice_str(stream), ev));
}

/* Returns whether the event decides, so that older ones do not count. */
typedef bool apply_f(struct search *, const struct event *);

static bool
apply_mode(struct search *p, const struct event *ev)
{
	const enum policies_mode mode = policies_mode_of(ev);

	p->mode = mode == POLICIES_UNSET ? POLICIES_ADMINS_ONLY : mode;
	return mode != POLICIES_UNSET;
}

/* One that is too large may be valid, and stricter than those before it. */
static bool
apply_document(struct search *p, const struct event *ev)
{
	const char *why;

	if (!slice_is(ev->type, POLICIES_TYPE))
		return false;
	p->has_policy = true;
	p->rules = policy_rules_parse(ev->data, &why);
	return p->rules != NULL || ev->data.n > POLICY_RULES_MAX_BYTES;
}

static enum err
apply_newest(
    struct txn *tx, const char *stream, apply_f *apply, struct search *p)
{
	struct stream s;
	struct page *pg;
	int64_t number;
	enum err e = stream_lookup(tx, slice_str(stream), &s);

	p->was_written = e != ERR_NO_STREAM || s.last != EVENT_NUMBER_NONE;
	if (e == ERR_OK && p->end != POLICIES_NOW) {
		e = stream_rewind_with_hidden(tx, &s, p->end);
		p->was_written = s.last != EVENT_NUMBER_NONE;
	}
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	pg = page_new();
	for (number = s.last; number >= s.first && s.last - number < MAX_EVENTS;
	     number--) {
		page_reset(pg);
		if ((e = stream_event(tx, &s, number, pg)) == ERR_NO_EVENT)
			continue;
		if (e != ERR_OK || apply(p, &page_entry(pg, 0)->event))
			break;
		log_invalid(stream, &page_entry(pg, 0)->event);
	}
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_OK : system_damage_check(s.name, e);
}

enum err
policies_read(struct txn *tx, uint64_t end, struct policies **out)
{
	const enum conf_policy_type type = policies_get_default();
	struct search s = {.end = end, .mode = POLICIES_UNSET};
	enum err e = apply_newest(tx, POLICIES_MODE_STREAM, apply_mode, &s);
	const bool is_unset = s.mode == POLICIES_UNSET;
	const bool is_undecided = is_unset && type == CONF_POLICY_AUTO;
	const char *why;

	*out = NULL;
	if (e != ERR_OK || s.mode == POLICIES_OFF ||
	    (is_unset && type == CONF_POLICY_ACL))
		return e;
	if (s.mode != POLICIES_ADMINS_ONLY)
		e = apply_newest(tx, POLICIES_STREAM, apply_document, &s);
	if (e != ERR_OK || (is_undecided && !s.has_policy))
		return e;
	/* Not written: a move may still bring that stream's first event. */
	if (is_unset && !s.was_written)
		s.rules = policy_rules_parse(slice_str(default_policy), &why);
	*out = xmalloc(sizeof(**out));
	**out = (struct policies){s.rules, is_undecided};
	return ERR_OK;
}

void
policies_free(struct policies **p)
{
	if (*p != NULL)
		policy_rules_free(&(*p)->rules);
	free(*p);
	*p = NULL;
}

enum err
policies_find_missing(struct txn *tx, struct event *ev)
{
	struct search s = {.end = POLICIES_NOW, .mode = POLICIES_UNSET};
	enum err e = apply_newest(tx, POLICIES_MODE_STREAM, apply_mode, &s);

	if (e == ERR_OK)
		e = apply_newest(tx, POLICIES_STREAM, apply_document, &s);
	if (e == ERR_CORRUPT && s.was_written)
		e = ERR_OK;
	policy_rules_free(&s.rules);
	*ev = (struct event){.type = slice_str(POLICIES_TYPE),
	    .data = slice_str(default_policy),
	    .flags = EVENT_DATA_IS_JSON};
	guid_random(&ev->id);
	return e == ERR_OK && (s.mode != POLICIES_ON || s.was_written)
		   ? ERR_NO_EVENT
		   : e;
}
