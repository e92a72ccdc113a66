#include "config.h"

#include "store/access/access.h"
#include "store/index/user/screen.h"
#include "store/read/stream.h"

/* The name is copied, since it is borrowed only until an event is read. */
static enum err
load_stream(struct txn *tx, const struct user_index *x,
    const struct indexing_event *ie, struct screened_stream *out)
{
	char raw[STREAM_MAX_META_NAME];
	struct own_question q = {.stream = slice(raw, ie->stream.n)};
	struct stream s;
	enum err e;

	if (ie->stream.n > sizeof(raw))
		return ERR_CORRUPT;
	memcpy(raw, ie->stream.p, ie->stream.n);
	if ((e = own_rights_judge(tx, &x->rights, &q, 1)) != ERR_OK)
		return e;
	e = stream_lookup(tx, q.stream, &s);
	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	*out = (struct screened_stream){.index = x->id,
	    .id = ie->stream_id,
	    .right = q.right,
	    .first = e == ERR_OK ? s.first : INT64_MAX,
	    .oldest = e == ERR_OK ? s.oldest : 0};
	return ERR_OK;
}

/* The index had no chance to see it, and no reader of its stream has now. */
static bool
was_hidden(const struct screened_stream *s, const struct user_index *x,
    const struct event *ev)
{
	return ev->position < x->rights.since &&
	       (ev->number < s->first || ev->created < s->oldest);
}

static enum index_verdict
find_verdict(const struct screened_stream *s, const struct user_index *x,
    const struct indexing_event *ie)
{
	if (s->right == OWN_RIGHT_HELD)
		return was_hidden(s, x, ie->event) ? INDEX_OMITS : INDEX_SEES;
	if (s->right == OWN_RIGHT_NEVER_HELD)
		return INDEX_CANNOT_READ;
	return x->is_compiled && x->filter != NULL &&
		       index_record_rejects_stream(x->filter, ie)
		   ? INDEX_OMITS
		   : INDEX_HAS_LOST_RIGHT;
}

enum err
index_screen_judge(struct index_screen *screen, const struct user_index *x,
    struct scanned_event *found, enum index_verdict *verdict)
{
	const uint64_t position = found->event.position,
		       id = found->of.stream_id;
	struct screened_stream *s =
	    &screen->streams[(id + (x->id >> 4)) % INDEX_SCREEN_STREAMS];
	enum err e;

	*verdict = INDEX_SEES;
	if (!user_index_is_limited(x))
		return ERR_OK;
	*verdict = INDEX_OMITS;
	if (!index_record_exists(&found->of))
		return ERR_OK;
	if ((s->index != x->id || s->id != id) &&
	    ((e = load_stream(screen->tx, x, &found->of, s)) != ERR_OK ||
		(e = index_record_scan(
		     screen->tx, position, position + 1, found)) != ERR_OK))
		return e == ERR_NO_EVENT ? ERR_DEADLOCK : e; /* just removed */
	*verdict = find_verdict(s, x, &found->of);
	return ERR_OK;
}

enum err
index_screen_is_waiting(struct txn *tx, struct user_index_state *s,
    const struct user_index *x, bool *is)
{
	enum index_verdict verdict = INDEX_SEES;
	struct scanned_event found;
	enum err e;

	*is = false;
	if (!user_index_is_limited(x) || !x->is_started)
		return ERR_OK;
	if ((e = index_record_scan(tx, index_progress_of(&s->progress, x->id),
		 s->end, &found)) == ERR_OK)
		e = index_screen_judge(
		    &(struct index_screen){.tx = tx}, x, &found, &verdict);
	*is = verdict == INDEX_HAS_LOST_RIGHT;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static bool
has_roles(const struct identity *who, const json_t *roles)
{
	const json_t *role;
	struct slice name;
	size_t i;

	json_array_foreach(roles, i, role) {
		name = slice(json_string_value(role), json_string_length(role));
		if (!own_rights_is_holder(who, name))
			return false;
	}
	return true;
}

enum err
index_screen_check_covered(
    struct txn *tx, const struct user_index *x, const struct identity *who)
{
	struct stream unused;
	enum err e;

	if (user_index_is_limited(x) && has_roles(who, x->roles))
		return ERR_OK;
	e = access_lookup(tx, who, slice_str("$all"), &unused);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}
