#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/memory_limit.h"
#include "lib/mutex.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define SLOTS       4096               /* a power of two */
#define WAYS        8                  /* slots in which a key may stand */
#define MOST_BYTES  ((size_t)16 << 20) /* of all that is kept */
#define MOST_OF_ONE ((size_t)64 << 10) /* headers and body */
#define KEY_MOST    1024
#define SETTINGS    "$settings"

/* What identifies a response. */
struct key {
	size_t n;
	uint64_t hash;
	char bytes[KEY_MOST];
};

struct kept {
	struct answer_basis basis;
	size_t key, headers, body, extra; /* lengths of what is in bytes */
	char bytes[];
};

/* The atomic key lets a miss be detected without taking the mutex. */
struct slot {
	_Atomic uint64_t asked; /* the last key that missed */
	_Atomic uint64_t key;   /* of what is kept */
	struct kept *kept;
};

/* The $maxAge that $settings has itself, as it was found last. */
struct settings_age {
	struct lasting lasting;
	int64_t max_age;
};

struct response_cache {
	size_t max_bytes;
	struct mutex mutex;
	size_t bytes;
	size_t hand;      /* the next slot to evict */
	atomic_uint turn; /* which of its ways a new key takes */
	struct settings_age settings_age;
	struct slot slots[SLOTS];
};

struct response_cache *
response_cache_new(void)
{
	struct response_cache *a = xcalloc(1, sizeof(*a));

	mutex_init(&a->mutex);
	a->max_bytes = memory_limit_scale(MOST_BYTES);
	return a;
}

static size_t
bytes_of(const struct kept *k)
{
	return sizeof(*k) + k->key + k->headers + k->body + k->extra;
}

static void
empty_slot(struct response_cache *a, struct slot *s)
{
	assert(mutex_is_held(&a->mutex));
	if (s->kept == NULL)
		return;
	a->bytes -= bytes_of(s->kept);
	free(s->kept);
	s->kept = NULL;
}

void
response_cache_free(struct response_cache **ap)
{
	struct response_cache *a = *ap;
	size_t i;

	if (a == NULL)
		return;
	mutex_lock(&a->mutex);
	for (i = 0; i < SLOTS; i++)
		empty_slot(a, &a->slots[i]);
	mutex_unlock(&a->mutex);
	mutex_fini(&a->mutex);
	free(a);
	*ap = NULL;
}

/* Returns where the next one goes. */
static char *
copy_bytes(char *to, struct slice from)
{
	if (from.n == 0)
		return to; /* which may be NULL then */
	memcpy(to, from.p, from.n);
	return to + from.n;
}

/* A NUL ends each part. */
static bool
add_part(struct key *k, struct slice part)
{
	if (part.n >= KEY_MOST - k->n)
		return false;
	*copy_bytes(k->bytes + k->n, part) = '\0';
	k->n += part.n + 1;
	return true;
}

/* FNV-1a, of eight bytes at a time. */
static uint64_t
hash_bytes(struct slice s)
{
	uint64_t sum = UINT64_C(14695981039346656037), word;

	for (; s.n > 0; s = slice_from(s, s.n < 8 ? s.n : 8)) {
		word = 0;
		memcpy(&word, s.p, s.n < 8 ? s.n : 8);
		sum = (sum ^ word) * UINT64_C(1099511628211);
		sum ^= sum >> 32;
	}
	return sum;
}

/* False: the key is too long. */
static bool
make_key(struct key *k, const struct request *r, const struct cached *c)
{
	k->n = 0;
	if (!add_part(k, request_header(r, HEADER_URI)) ||
	    !add_part(k, c->key[0]) || !add_part(k, c->key[1]))
		return false;
	k->hash = hash_bytes(slice(k->bytes, k->n));
	return true;
}

static struct slot *
ways_of(struct response_cache *a, uint64_t key)
{
	return &a->slots[key % (SLOTS / WAYS) * WAYS];
}

/* NULL: no slot has a response for the key. */
static struct slot *
slot_of(struct response_cache *a, uint64_t key)
{
	struct slot *ways = ways_of(a, key), *s;

	for (s = ways; s < ways + WAYS; s++)
		if (atomic_load(&s->key) == key)
			return s;
	return NULL;
}

/*
 * A key that is displaced comes back to another way, so keys that are in use
 * end up beside each other.
 */
static struct slot *
slot_for(struct response_cache *a, uint64_t key)
{
	struct slot *ways = ways_of(a, key), *s = slot_of(a, key);

	if (s != NULL)
		return s;
	for (s = ways; s < ways + WAYS; s++)
		if (atomic_load(&s->asked) == key)
			return s;
	for (s = ways; s < ways + WAYS; s++)
		if (atomic_load(&s->asked) == 0)
			return s;
	return &ways[atomic_fetch_add(&a->turn, 1) % WAYS];
}

static bool
still_holds(struct store *st, const struct answer_basis *b)
{
	return lasting_holds(st, &b->stream) && lasting_holds(st, &b->settings);
}

static void
copy_entry(const struct kept *k, struct reply *reply, void *extra)
{
	const char *headers = k->bytes + k->key, *body = headers + k->headers;

	buf_add(&reply->headers, headers, k->headers);
	buf_add(&reply->body, body, k->body);
	copy_bytes(extra, slice(body + k->body, k->extra));
}

/* False: the cache has no valid response for the key. */
static bool
find_entry(struct request *r, const struct key *key, void *extra)
{
	struct response_cache *a = r->server->responses;
	struct store *st = r->server->store;
	struct slot *s = slot_of(a, key->hash);
	bool found;

	if (s == NULL)
		return false;
	mutex_lock(&a->mutex);
	found = s->kept != NULL &&
		slice_eq(slice(s->kept->bytes, s->kept->key),
		    slice(key->bytes, key->n)) &&
		still_holds(st, &s->kept->basis);
	if (found)
		copy_entry(s->kept, &r->reply, extra);
	mutex_unlock(&a->mutex);
	if (found)
		tally_add(store_tally(st), TALLY_REPEATED, 1);
	return found;
}

bool
response_cache_find(
    struct request *r, struct slice stream, const struct cached *c)
{
	struct store *st = r->server->store;
	struct key key;

	/* Only administrators read $all, and every commit changes it. */
	if (slice_is(stream, "$all") || !make_key(&key, r, c))
		return false;
	if (find_entry(r, &key, c->extra))
		return true;
	r->basis.key = key.hash;
	r->basis.stream = lasting_begin(st, stream);
	r->basis.settings = lasting_begin(st, slice_str(SETTINGS));
	return false;
}

/* NULL: there is no memory for it. */
static struct kept *
make_entry(
    const struct request *r, const struct key *key, const struct cached *c)
{
	struct slice headers = buf_slice(&r->reply.headers),
		     body = buf_slice(&r->reply.body);
	struct kept *k =
	    malloc(sizeof(*k) + key->n + headers.n + body.n + c->extra_size);
	char *to;

	if (k == NULL)
		return NULL;
	*k = (struct kept){r->basis, key->n, headers.n, body.n, c->extra_size};
	to = copy_bytes(k->bytes, slice(key->bytes, key->n));
	to = copy_bytes(copy_bytes(to, headers), body);
	copy_bytes(to, slice(c->extra, c->extra_size));
	return k;
}

static void
put_into_slot(struct response_cache *a, struct slot *s, struct kept *k)
{
	empty_slot(a, s);
	s->kept = k;
	atomic_store(&s->key, k->basis.key);
	a->bytes += bytes_of(k);
	while (a->bytes > a->max_bytes) {
		a->hand = (a->hand + 1) % SLOTS;
		if (&a->slots[a->hand] != s)
			empty_slot(a, &a->slots[a->hand]);
	}
}

/*
 * Links lead to other streams, whose writes would not invalidate the response.
 */
static bool
shows_links(struct request *r)
{
	size_t i;

	for (i = 0; i < page_count(r->page); i++)
		if (page_entry(r->page, i)->link != LINK_NONE)
			return true;
	return false;
}

static bool
may_be_cached(struct request *r, const struct stream *s)
{
	const struct reply *reply = &r->reply;

	return s->is_public && !s->holds_results && !reply_is_cut(reply) &&
	       reply->headers.n + reply->body.n <= MOST_OF_ONE &&
	       !shows_links(r);
}

static enum err
find_settings_age(struct txn *tx, void *arg)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(SETTINGS), &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	*(int64_t *)arg = s.settings.max_age;
	return ERR_OK;
}

/*
 * The $maxAge of $settings itself, which is looked up when that may have
 * changed.  -1: that failed.
 */
static int64_t
settings_age(struct response_cache *a, struct store *st)
{
	struct settings_age age;

	mutex_lock(&a->mutex);
	age = a->settings_age;
	mutex_unlock(&a->mutex);
	if (lasting_holds(st, &age.lasting))
		return age.max_age;
	age.lasting = lasting_begin(st, slice_str(SETTINGS));
	if (transaction_read(st, find_settings_age, &age.max_age) != ERR_OK)
		return -1;
	lasting_end(&age.lasting, 0); /* metadata has no age */
	mutex_lock(&a->mutex);
	a->settings_age = age;
	mutex_unlock(&a->mutex);
	return age.max_age;
}

static bool
is_lasting(struct request *r, const struct stream *s)
{
	struct store *st = r->server->store;
	struct answer_basis *b = &r->basis;

	if (!b->stream.is_known || !b->settings.is_known)
		return false;
	lasting_end(&b->stream, s->settings.max_age);
	lasting_end(&b->settings, settings_age(r->server->responses, st));
	return still_holds(st, b);
}

void
response_cache_store(
    struct request *r, const struct stream *stream, const struct cached *c)
{
	struct response_cache *a = r->server->responses;
	struct slot *s;
	struct kept *k;
	struct key key;

	if (!may_be_cached(r, stream) || !is_lasting(r, stream))
		return;
	s = slot_for(a, r->basis.key);
	if (atomic_exchange(&s->asked, r->basis.key) != r->basis.key ||
	    !make_key(&key, r, c) || (k = make_entry(r, &key, c)) == NULL)
		return;
	mutex_lock(&a->mutex);
	put_into_slot(a, s, k);
	mutex_unlock(&a->mutex);
}
