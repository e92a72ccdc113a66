#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "lib/mutex.h"
#include "store/access/system_damage.h"
#include "store/bdb/tables/backfill.h"
#include "store/index/user/registry.h"
#include "store/read/stream.h"

const struct user_index tag_key_index = {
    .id = 2, .is_compiled = true, .is_started = true};

static struct user_indexes no_indexes = {.version = EVENT_NUMBER_NONE};

static struct {
	struct mutex mutex;
	struct user_indexes *newest; /* what was read last; may be NULL */
} cache = {.mutex.lock = PTHREAD_MUTEX_INITIALIZER};

void
user_indexes_release(struct user_indexes **up)
{
	struct user_indexes *u = *up;

	*up = NULL;
	if (u == NULL || u == &no_indexes ||
	    atomic_fetch_sub(&u->references, 1) > 1)
		return;
	while (u->n > 0)
		user_index_fini(&u->all[--u->n]);
	free(u);
}

const struct user_index *
user_indexes_find(const struct user_indexes *u, struct slice name)
{
	size_t i;

	for (i = 0; i < u->n; i++)
		if (slice_eq(u->all[i].name, name))
			return &u->all[i];
	return NULL;
}

const struct user_index *
user_indexes_find_id(const struct user_indexes *u, uint64_t id)
{
	size_t i;

	for (i = 0; i < u->n; i++)
		if (u->all[i].id == id)
			return &u->all[i];
	return id == tag_key_index.id ? &tag_key_index : NULL;
}

/* It is stored in keys, and has 52 bits so that JavaScript can hold it. */
static uint64_t
make_id(const struct event *created)
{
	unsigned char raw[sizeof(created->id.b) + 8];
	struct guid digest;

	be_put64(mempcpy(raw, created->id.b, sizeof(created->id.b)),
	    (uint64_t)created->number);
	guid_from_name(&digest, slice(raw, sizeof(raw)));
	return be_get48(digest.b) << 4 | 4;
}

static bool
read_rights(struct user_index *x, json_t *roles, uint64_t since)
{
	if (roles == NULL)
		return true;
	if (own_rights_init(&x->rights, roles, since) != ERR_OK)
		return false;
	if (!identity_is_admin(x->rights.who))
		x->roles = json_incref(roles);
	return true;
}

/* Only an event written by hand can be invalid.  It creates nothing. */
static void
add_index(struct user_indexes *u, const struct event *ev, json_t *data)
{
	struct user_index x;

	if (user_index_init(&x, data) != NULL || u->n == USER_INDEXES_MAX ||
	    !read_rights(&x, json_object_get(data, "rights"), ev->position)) {
		user_index_fini(&x);
		return;
	}
	x.id = make_id(ev);
	x.created = ev->position;
	x.is_restricted = object_flag(data, "restricted");
	x.has_external_roles = object_flag(data, "externalRoles");
	u->all[u->n++] = x;
}

static void
apply_event(struct user_indexes *u, const struct event *ev)
{
	json_t *data = json_loadb(ev->data.p, ev->data.n, 0, NULL);
	const char *name = json_string_value(user_index_member(data, "name"));
	const struct user_index *found =
	    user_indexes_find(u, slice_str(name != NULL ? name : ""));
	const size_t i = found != NULL ? (size_t)(found - u->all) : 0;
	const bool creates = slice_is(ev->type, USER_INDEX_CREATED),
		   starts = slice_is(ev->type, USER_INDEX_STARTED);

	if (found != NULL && (starts || slice_is(ev->type, USER_INDEX_STOPPED)))
		u->all[i].is_started = starts;
	if (found != NULL &&
	    (creates || slice_is(ev->type, USER_INDEX_DELETED))) {
		user_index_fini(&u->all[i]);
		memmove(
		    u->all + i, u->all + i + 1, (--u->n - i) * sizeof(*u->all));
	}
	if (creates)
		add_index(u, ev, data);
	json_decref(data);
}

static enum err
replay_events(struct txn *tx, const struct stream *s, struct page *pg,
    struct user_indexes *u)
{
	struct event ev = {.number = s->first};
	enum err e = ERR_OK;

	for (; ev.number <= s->last && e == ERR_OK; ev.number++) {
		page_reset(pg);
		if ((e = stream_read_shown(tx, s, pg, &ev)) == ERR_OK)
			apply_event(u, &ev);
		else if (e == ERR_NO_EVENT)
			e = ERR_OK;
	}
	return e;
}

/* The newest event's id also tells an aborted write from its successor. */
static struct user_indexes *
find_cached(const struct stream *s, const struct guid *newest)
{
	struct user_indexes *u;

	mutex_lock(&cache.mutex);
	u = cache.newest;
	if (u != NULL && u->version == s->last && u->first == s->first &&
	    memcmp(&u->newest, newest, sizeof(*newest)) == 0)
		atomic_fetch_add(&u->references, 1);
	else
		u = NULL;
	mutex_unlock(&cache.mutex);
	return u;
}

static void
replace_cached(struct user_indexes *u)
{
	struct user_indexes *old;

	atomic_fetch_add(&u->references, 1);
	mutex_lock(&cache.mutex);
	old = cache.newest;
	cache.newest = u;
	mutex_unlock(&cache.mutex);
	user_indexes_release(&old);
}

static enum err
load_indexes(struct txn *tx, const struct stream *s, struct page *pg,
    struct user_indexes **out)
{
	struct event newest = {.number = s->last};
	struct user_indexes *u;
	enum err e = stream_read_shown(tx, s, pg, &newest);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((*out = find_cached(s, &newest.id)) != NULL)
		return ERR_OK;
	*out = u = xcalloc(1, sizeof(*u));
	atomic_init(&u->references, 1);
	u->version = s->last;
	u->first = s->first;
	u->newest = newest.id;
	if ((e = replay_events(tx, s, pg, u)) == ERR_OK)
		replace_cached(u);
	return e;
}

enum err
user_indexes_get(struct txn *tx, struct user_indexes **out)
{
	struct page *pg;
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(NAME_OF_ALL_INDEXES), &s);

	*out = &no_indexes;
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	pg = page_new();
	e = system_damage_check(s.name, load_indexes(tx, &s, pg, out));
	page_free(&pg);
	return e;
}

/* While the table is missing or new, the progress is that of a lost one. */
enum err
user_index_state_read(struct txn *tx, void *state)
{
	struct user_index_state *s = state;
	uint64_t filled = 0;
	enum err e;

	user_indexes_release(&s->indexes);
	s->progress.n = 0;
	if ((e = user_indexes_get(tx, &s->indexes)) != ERR_OK ||
	    (e = stream_end(tx, &s->end)) != ERR_OK)
		return e;
	if ((e = tbl_backfill_get(tx, TABLE_INDEXES, &filled)) != ERR_OK ||
	    filled == 0)
		return e == ERR_UNAVAILABLE ? ERR_OK : e;
	return tbl_index_progress_get(tx, &s->progress);
}
