#include "config.h"

#include <ctype.h>

#include "store/access/access.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/tag.h"
#include "store/index/user/lookup.h"
#include "store/read/search/name_prefixes.h"
#include "store/read/search/search.h"
#include "store/read/search/tag_keys.h"
#include "store/read/source.h"

#define MAX_SPELLINGS 4
#define MAX_PROBED    5000 /* names that match, and keys of tags */

struct searcher {
	struct txn *tx;
	struct text_search *search;
	size_t partial, probed;
	struct slice spellings[MAX_SPELLINGS];
	char ids[MAX_SPELLINGS - 1][GUID_TEXT_LEN + 1];
	size_t nspellings;
	struct buf name; /* that is being probed */
	struct page *scratch;
};

static void
add_spelling(struct searcher *s, struct slice text)
{
	size_t i = 0;

	while (i < s->nspellings && !slice_eq(s->spellings[i], text))
		i++;
	if (i == s->nspellings)
		s->spellings[s->nspellings++] = text;
}

/* A UUID is also looked for in either case, and without its dashes. */
static void
find_spellings(struct searcher *s)
{
	struct guid id;
	size_t i, n = 0;

	add_spelling(s, s->search->text);
	if (!guid_parse(&id, s->search->text))
		return;
	guid_print(s->ids[0], &id);
	for (i = 0; i < GUID_TEXT_LEN; i++) {
		s->ids[1][i] = (char)toupper((unsigned char)s->ids[0][i]);
		if (s->ids[0][i] != '-')
			s->ids[2][n++] = s->ids[0][i];
	}
	for (i = 0; i < MAX_SPELLINGS - 1; i++)
		add_spelling(s, slice_str(s->ids[i]));
}

/* found is the outcome of looking for it. */
static enum err
add_result(struct searcher *s, struct search_result r, enum err found)
{
	struct text_search *all = s->search;
	size_t i;

	if (found == ERR_NO_STREAM || found == ERR_NO_EVENT ||
	    found == ERR_DELETED || found == ERR_DENIED ||
	    found == ERR_BEHIND || found == ERR_INDEX_VALUE)
		return ERR_OK;
	for (i = 0; i < all->n; i++)
		if (all->results[i].kind == r.kind &&
		    slice_eq(all->results[i].name, r.name))
			return found;
	if (found != ERR_OK ||
	    (r.is_exact && all->n - s->partial == SEARCH_MAX_EXACT))
		return found;
	s->partial += !r.is_exact;
	all->results[all->n] = r;
	return page_copy(all->page, r.name, &all->results[all->n++].name);
}

/* A tbl_streams_each_f.  ERR_TAKEN ends the walk. */
static enum err
probe_stream(void *arg, struct slice name, const struct stream_record *unused)
{
	struct searcher *s = arg;
	const struct search_result r = {
	    SEARCH_STREAM, name, name.n == s->name.n};
	struct stream stream;

	(void)unused;
	if (!slice_begins(name, buf_slice(&s->name)) ||
	    (!r.is_exact && (s->partial == SEARCH_MAX_PARTIAL ||
				s->probed++ >= MAX_PROBED)))
		return ERR_TAKEN;
	return add_result(
	    s, r, access_lookup(s->tx, s->search->who, name, &stream));
}

/* False: no stream can have this name, or the buf has failed. */
static bool
set_name(struct searcher *s, struct slice prefix, struct slice text)
{
	s->name.n = 0;
	buf_add_slice(&s->name, prefix);
	buf_add_slice(&s->name, text);
	return s->name.n <= STREAM_MAX_NAME && !buf_failed(&s->name);
}

/* A name_prefix_f. */
static enum err
probe_prefix(void *arg, struct slice prefix)
{
	struct searcher *s = arg;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < s->nspellings && (e == ERR_OK || e == ERR_TAKEN); i++)
		if (set_name(s, prefix, s->spellings[i]))
			e = tbl_streams_each(s->tx,
			    &(struct tbl_streams_walk){
				buf_slice(&s->name), true, probe_stream, s});
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
probe_feed(struct searcher *s, enum search_kind kind)
{
	const struct search_result r = {kind, buf_slice(&s->name), true};
	const struct filter by_index = {.user_index = r.name};
	struct source feed = {.name = r.name, .who = s->search->who};
	enum err e;

	if (kind == SEARCH_INDEX) {
		feed.name = slice_str("$all");
		feed.filter = &by_index;
	}
	page_reset(s->scratch);
	if ((e = source_open(s->tx, &feed)) == ERR_OK)
		e = source_newest(s->tx, &feed, s->scratch);
	return add_result(s, r, e);
}

static enum err
probe_index(struct searcher *s, enum search_kind kind, struct slice prefix)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < s->nspellings && e == ERR_OK; i++)
		if (set_name(s, prefix, s->spellings[i]))
			e = probe_feed(s, kind);
	return e;
}

static enum err
probe_tag_keys(struct searcher *s, struct user_index_state *state)
{
	char prefix[sizeof("$tag-") + TAG_MAX_BYTES] = "$tag-", *end;
	struct buf keys = {0};
	enum err e = tag_keys_read(s->tx, state, &keys);
	struct slice rest = buf_slice(&keys), key;
	size_t n;

	for (n = 0; n < MAX_PROBED && e == ERR_OK && tag_list_next(&rest, &key);
	     n++) {
		end = mempcpy(prefix + strlen("$tag-"), key.p, key.n);
		*end++ = ':';
		e = probe_index(
		    s, SEARCH_TAG, slice(prefix, (size_t)(end - prefix)));
	}
	buf_fini(&keys);
	return e;
}

static enum err
probe_field(struct searcher *s, const struct user_index *x, struct slice field,
    struct slice value)
{
	size_t i;

	set_name(s, x->name, slice_str(":"));
	buf_add_slice(&s->name, field);
	buf_add_str(&s->name, "=\"");
	for (i = 0; i < value.n; i++) {
		buf_add(
		    &s->name, "\\", value.p[i] == '"' || value.p[i] == '\\');
		buf_add_char(&s->name, value.p[i]);
	}
	buf_add_char(&s->name, '"');
	return buf_failed(&s->name) ? ERR_NO_MEMORY
				    : probe_feed(s, SEARCH_INDEX);
}

static enum err
probe_user_indexes(struct searcher *s, const struct user_indexes *u)
{
	const struct user_index *x;
	enum err e = ERR_OK;
	size_t i;

	for (x = u->all; x < u->all + u->n; x++)
		for (i = 0; x->is_started && i < x->nfields * s->nspellings &&
			    e == ERR_OK;
		     i++)
			e = probe_field(s, x, x->fields[i % x->nfields].name,
			    s->spellings[i / x->nfields]);
	return e;
}

enum err
text_search_run(struct txn *tx, void *search)
{
	struct searcher s = {.tx = tx, .search = search, .scratch = page_new()};
	struct user_index_state state = {.indexes = NULL};
	enum err e;

	s.search->n = 0;
	page_reset(s.search->page);
	find_spellings(&s);
	if ((e = user_index_state_read(tx, &state)) == ERR_OK &&
	    (e = probe_index(&s, SEARCH_TAG, slice_str("$tag-"))) == ERR_OK &&
	    (e = probe_index(&s, SEARCH_CORRELATION, slice_str("$bc-"))) ==
		ERR_OK &&
	    (e = name_prefixes_each(tx, probe_prefix, &s)) == ERR_OK &&
	    (e = probe_tag_keys(&s, &state)) == ERR_OK &&
	    (e = probe_user_indexes(&s, state.indexes)) == ERR_OK)
		e = buf_error(&s.name);
	user_indexes_release(&state.indexes);
	page_free(&s.scratch);
	buf_fini(&s.name);
	return e;
}
