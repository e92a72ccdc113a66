#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/regex/pattern.h"
#include "store/events/event_record.h"
#include "store/events/filter.h"
#include "store/events/query.h"
#include "store/events/secondary_index.h"

struct slice
filter_list_text(const struct filter_list *l)
{
	return slice(l->longer != NULL ? l->longer : l->text, l->n);
}

bool
filter_next(struct slice *rest, struct filter_name *name)
{
	const char *end;
	size_t n;

	if (rest->n == 0)
		return false;
	end = memchr(rest->p, FILTER_COMMA, rest->n);
	n = end == NULL ? rest->n : (size_t)(end - rest->p);
	name->text = slice(rest->p, n);
	name->is_prefix = n > 0 && rest->p[n - 1] == '*';
	name->text.n -= name->is_prefix;
	*rest = slice_from(*rest, n + (end != NULL));
	return true;
}

bool
filter_add(struct filter_list *l, const struct filter_name *name)
{
	struct slice text = name->text;
	size_t n = l->n + (l->n > 0) + text.n + name->is_prefix;
	char *p;

	if (n > FILTER_MAX_LONG || slice_find(text, FILTER_COMMA) < text.n ||
	    (!name->is_prefix && (text.n == 0 || text.p[text.n - 1] == '*')))
		return false;
	if (n > sizeof(l->text) && l->longer == NULL) {
		l->longer = xmalloc(FILTER_MAX_LONG);
		memcpy(l->longer, l->text, l->n);
	}
	p = (l->longer != NULL ? l->longer : l->text) + l->n;
	if (l->n > 0)
		*p++ = FILTER_COMMA;
	if (text.n > 0)
		memcpy(p, text.p, text.n);
	if (name->is_prefix)
		p[text.n] = '*';
	l->n = n;
	return true;
}

/* Put FILTER_COMMA for each comma that separates names. */
static void
set_separators(struct filter_list *l)
{
	char comma =
	    memchr(l->text, FILTER_COMMA, l->n) != NULL ? FILTER_COMMA : ',';
	bool is_in_name;
	size_t i;

	for (i = 0; i < l->n; i++) {
		if (l->text[i] != comma)
			continue;
		is_in_name = i + 1 < l->n &&
			     (l->text[i + 1] == ' ' || l->text[i + 1] == '[');
		l->text[i] = is_in_name ? ',' : FILTER_COMMA;
	}
}

/* Unless it has a *, or does not fit: names are seldom that long. */
static void
add_whole(struct filter_list *l, struct slice text)
{
	if (text.n == 0 || memchr(text.p, FILTER_COMMA, text.n) != NULL ||
	    memchr(text.p, '*', text.n) != NULL ||
	    memchr(l->text, FILTER_COMMA, l->n) == NULL ||
	    l->n + 1 + text.n > sizeof(l->text))
		return;
	l->text[l->n] = FILTER_COMMA;
	l->whole = l->n + 1;
	memcpy(l->text + l->whole, text.p, text.n);
	l->n = l->whole + text.n;
}

bool
filter_list_set(struct filter_list *l, struct slice text)
{
	struct slice rest;
	struct filter_name name;

	l->n = l->whole = 0;
	l->longer = NULL;
	if (text.n > sizeof(l->text))
		return false;
	if (text.n > 0)
		memcpy(l->text, text.p, text.n);
	l->n = text.n;
	set_separators(l);
	rest = filter_list_text(l);
	while (filter_next(&rest, &name))
		if (name.text.n == 0 && !name.is_prefix)
			return false;
	if (l->n > 0 && l->text[l->n - 1] == FILTER_COMMA)
		return false;
	add_whole(l, text);
	return true;
}

bool
filter_since_parse(int64_t *ticks, struct slice text)
{
	char whole[] = "0000-00-00T00:00:00Z";

	if (text.n == strlen("0000-00-00")) {
		memcpy(whole, text.p, text.n);
		text = slice_str(whole);
	}
	return clock_parse(ticks, text) && *ticks >= 0;
}

bool
filter_is_selective(const struct filter *f)
{
	return f->types.n > 0 || f->streams.n > 0 || f->type_pattern != NULL ||
	       f->stream_pattern != NULL || f->until != 0 || f->query != NULL ||
	       f->contains.n > 0 || f->where.n > 0 || f->user_index.n > 0;
}

void
filter_fini(struct filter *f)
{
	query_free(&f->query);
	pattern_free(&f->type_pattern);
	pattern_free(&f->stream_pattern);
	free(f->types.longer);
	free(f->streams.longer);
	f->types.longer = f->streams.longer = NULL;
	f->types.n = f->streams.n = 0;
}

static bool
fits(const struct filter_name *wanted, struct slice name)
{
	if (wanted->is_prefix && name.n > wanted->text.n)
		name.n = wanted->text.n;
	return slice_eq(wanted->text, name);
}

bool
filter_accepts(const struct filter_list *l, struct slice name)
{
	struct slice rest = filter_list_text(l);
	struct filter_name wanted;

	while (filter_next(&rest, &wanted))
		if (fits(&wanted, name))
			return true;
	return l->n == 0;
}

static enum err
match_name(const struct filter_list *l, struct pattern *p, struct slice name,
    size_t *cost)
{
	if (!filter_accepts(l, name))
		return ERR_NO_EVENT;
	return p == NULL ? ERR_OK : pattern_match(p, name, cost);
}

struct slice
filter_secondary_index(const struct filter *f)
{
	struct slice rest = filter_list_text(&f->streams);
	struct filter_name name;

	if (f->with_system && slice_starts(rest, SECONDARY_INDEX_PREFIX) &&
	    filter_next(&rest, &name) && name.is_prefix && rest.n == 0)
		return name.text;
	return slice("", 0);
}

struct slice
filter_user_index(const struct filter *f)
{
	const struct slice name = filter_secondary_index(f);

	return slice_starts(name, USER_INDEX_PREFIX)
		   ? slice_from(name, strlen(USER_INDEX_PREFIX))
		   : f->user_index;
}

enum err
filter_check_indexes(const struct filter *f, const char **why)
{
	struct slice rest = filter_list_text(&f->streams);
	struct slice index = filter_secondary_index(f);
	struct filter_name name;

	*why = "The only secondary indexes are $idx-all, $idx-ce-CATEGORY, "
	       "$idx-et-TYPE, $idx-tag-TAG and $idx-user-NAME.";
	if (index.n > 0)
		return secondary_index_exists(index) ||
			       filter_user_index(f).n > 0
			   ? ERR_OK
			   : ERR_NO_INDEX;
	*why = "The name of a secondary index must be the only prefix of the "
	       "filter.";
	while (f->with_system && filter_next(&rest, &name))
		if (name.is_prefix &&
		    slice_starts(name.text, SECONDARY_INDEX_PREFIX))
			return ERR_INVALID;
	return ERR_OK;
}

enum err
filter_accepts_event(
    const struct filter *f, const struct event *ev, size_t *cost)
{
	struct slice index = filter_secondary_index(f);

	if (index.n > 0 && !secondary_index_has_type(index, ev->type))
		return ERR_NO_EVENT;
	return match_name(&f->types, f->type_pattern, ev->type, cost);
}

enum err
filter_accepts_stream(const struct filter *f, struct slice name, size_t *cost)
{
	struct slice index = filter_secondary_index(f);

	if (index.n > 0)
		return secondary_index_has_stream(index, name) ? ERR_OK
							       : ERR_NO_EVENT;
	return match_name(&f->streams, f->stream_pattern, name, cost);
}

static bool
names_system(const struct filter_list *l)
{
	struct slice rest = filter_list_text(l);
	struct filter_name name;

	while (filter_next(&rest, &name))
		if (slice_starts(name.text, "$"))
			return true;
	return false;
}

bool
filter_names_system(const struct filter *f)
{
	return names_system(&f->types) || names_system(&f->streams);
}
