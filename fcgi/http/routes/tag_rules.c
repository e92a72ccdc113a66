/*
 * tag_rules - /indexes/tags: the rules for tags, and how far each is filled.
 */
#include "config.h"

#include <sys/param.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/index/settings.h"

struct rule_list {
	const struct identity *who;
	uint64_t end;
	struct index_rules all;
};

static enum err
read_rule_list(struct txn *tx, void *arg)
{
	struct rule_list *l = arg;
	struct stream s;
	enum err e = access_lookup(tx, l->who, slice_str(DEFAULTS_STREAM), &s);

	if ((e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED) ||
	    (e = stream_end(tx, &l->end)) != ERR_OK)
		return e;
	return index_settings_read(tx, &l->all);
}

static uint64_t
position_of_key(const struct rule_list *l, struct slice key)
{
	const uint64_t id = tag_rules_id(&l->all.tag_rules, key);
	size_t i = 0;

	while (l->all.rules[i].kind != INDEX_TAG || l->all.rules[i].id != id)
		i++;
	return MIN(l->all.filled[i], l->end);
}

static void
print_rule(struct json_out *o, const struct rule_list *l, size_t i)
{
	const struct tag_rules *rules = &l->all.tag_rules;
	const uint64_t position =
	    position_of_key(l, tag_rules_field(rules, i, TAG_RULE_KEY));
	enum tag_rule_field f;
	struct slice text;

	json_out_open_item(o, '{');
	for (f = 0; f < TAG_RULE_FIELDS; f++) {
		text = tag_rules_field(rules, i, f);
		if (text.n == 0 && f == TAG_RULE_IN)
			text = slice_str("data");
		if (text.n > 0)
			json_out_string_member(o, tag_rule_members[f], text);
	}
	json_out_int_member(o, "position", (int64_t)position);
	json_out_bool_member(o, "complete", position == l->end);
	json_out_close(o, '}');
}

static void
serve_rules(struct request *r)
{
	struct rule_list l = {.who = r->who};
	struct json_out o = {.buf = &r->reply.body};
	struct read_options options;
	struct consistent_read read = {
	    .options = &options, .body = read_rule_list, .arg = &l};
	size_t i;

	if (!options_for_read(r, &options) || !read_or_fail(r, &read))
		return;
	caching_never(r);
	json_out_open(&o, '{');
	json_out_int_member(&o, "end", (int64_t)l.end);
	json_out_open_member(&o, "rules", '[');
	for (i = 0; i < l.all.tag_rules.n; i++)
		print_rule(&o, &l, i);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

const struct resource http_tag_rules_routes[] = {
    {"/indexes/tags", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, serve_rules)}},
    {.path = NULL},
};
