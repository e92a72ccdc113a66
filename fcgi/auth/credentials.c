#include "config.h"

#include <assert.h>
#include <errno.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/umac.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/server/header.h"
#include "lib/be.h"
#include "lib/entropy.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"

#define SCHEME "Basic "

#define WAYS 4 /* entries where one credential may stand */
#define SETS (CREDENTIALS_MAX / WAYS)

struct entry {
	struct credential credential;
	struct credential_memory memory;
	int64_t until; /* ms; 0: the entry is empty */
};

/* Wrong ones have a table of their own: guesses push out no good ones. */
enum kind { GOOD, BAD, KINDS };

struct credentials {
	struct mutex mutex;
	struct hmac_sha256_ctx keyed;
	struct umac128_ctx for_tokens;
	struct entry entries[KINDS][SETS][WAYS];
};

bool
basic_decode(struct basic *b, struct slice header, size_t *n)
{
	struct base64_decode_ctx ctx;

	if (!header_starts(header, SCHEME))
		return false;
	header = header_trim(slice_from(header, sizeof(SCHEME) - 1));
	if (BASE64_DECODE_LENGTH(header.n) > sizeof(b->text))
		return false;
	*n = sizeof(b->text);
	base64_decode_init(&ctx);
	return base64_decode_update(&ctx, n, b->text, header.n, header.p) &&
	       base64_decode_final(&ctx);
}

bool
basic_split(struct basic *b, size_t n)
{
	const char *colon;

	if ((colon = memchr(b->text, ':', n)) == NULL)
		return false;
	b->login = slice(b->text, (size_t)(colon - (char *)b->text));
	b->password = slice(colon + 1, n - b->login.n - 1);
	return true;
}

void
basic_encode(char *header, const uint8_t *bytes, size_t n)
{
	size_t scheme = sizeof(SCHEME) - 1;

	memcpy(header, SCHEME, scheme);
	base64_encode_raw(header + scheme, n, bytes);
}

void
basic_wipe(struct basic *b)
{
	explicit_bzero(b, sizeof(*b));
}

/*
 * Memory for what must not leave the process: n bytes of zeros, never NULL,
 * since the process ends when there are none.  They are not in core files, nor
 * in a process forked off, and not written to swap if the system lets us lock
 * them.
 */
static void *
secret_new(size_t n)
{
	void *p = mmap(NULL, n, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (p == MAP_FAILED || madvise(p, n, MADV_DONTDUMP) != 0 ||
	    madvise(p, n, MADV_WIPEONFORK) != 0) {
		log_error("auth", "allocating memory for secrets: %s",
		    strerror(errno));
		abort();
	}
	if (mlock(p, n) != 0)
		log_info("auth", "passwords may be swapped out: %s",
		    strerror(errno));
	return p;
}

static void
secret_free(void *p, size_t n)
{
	explicit_bzero(p, n);
	munmap(p, n);
}

struct credentials *
credentials_new(void)
{
	struct credentials *c = secret_new(sizeof(*c));
	unsigned char key[SHA256_DIGEST_SIZE];

	mutex_init(&c->mutex);
	entropy_fill(key, sizeof(key));
	hmac_sha256_set_key(&c->keyed, sizeof(key), key);
	entropy_fill(key, UMAC_KEY_SIZE);
	umac128_set_key(&c->for_tokens, key);
	explicit_bzero(key, sizeof(key));
	return c;
}

static void
empty_entry(struct entry *e)
{
	identity_free(&e->memory.who);
	explicit_bzero(e, sizeof(*e));
}

void
credentials_free(struct credentials **cp)
{
	struct credentials *c = *cp;
	struct entry *first;
	size_t i;

	if (c == NULL)
		return;
	first = &c->entries[0][0][0];
	for (i = 0; i < sizeof(c->entries) / sizeof(*first); i++)
		empty_entry(first + i);
	mutex_fini(&c->mutex);
	secret_free(c, sizeof(*c));
	*cp = NULL;
}

void
credentials_digest(const struct credentials *c, struct slice login,
    struct slice password, struct credential *out)
{
	struct hmac_sha256_ctx ctx = c->keyed;
	unsigned char length[8];

	be_put64(length, login.n);
	hmac_sha256_update(&ctx, sizeof(length), length);
	hmac_sha256_update(&ctx, login.n, (const uint8_t *)login.p);
	hmac_sha256_update(&ctx, password.n, (const uint8_t *)password.p);
	hmac_sha256_digest(&ctx, sizeof(out->digest), out->digest);
	explicit_bzero(&ctx, sizeof(ctx));
}

/*
 * A token is too long to run through SHA-256 on every call.  UMAC needs no
 * fresh nonce here, since no digest ever leaves the process.
 */
void
credentials_digest_token(
    const struct credentials *c, struct slice token, struct credential *out)
{
	struct umac128_ctx ctx = c->for_tokens;

	*out = (struct credential){{0}};
	umac128_update(&ctx, token.n, (const uint8_t *)token.p);
	umac128_digest(&ctx, UMAC128_DIGEST_SIZE, out->digest);
	explicit_bzero(&ctx, sizeof(ctx));
}

/*
 * Make the bytes that a text is masked with.  What is hashed begins with a
 * length that no login has, so it is never the digest of a credential.
 */
static void
make_pad(const struct credentials *c, const uint64_t numbers[2],
    uint8_t pad[SHA256_DIGEST_SIZE])
{
	struct hmac_sha256_ctx ctx = c->keyed;
	unsigned char text[3 * 8];

	be_put64(text, UINT64_MAX);
	be_put64(text + 8, numbers[0]);
	be_put64(text + 16, numbers[1]);
	hmac_sha256_update(&ctx, sizeof(text), text);
	hmac_sha256_digest(&ctx, SHA256_DIGEST_SIZE, pad);
	explicit_bzero(&ctx, sizeof(ctx));
}

void
credentials_mask(
    const struct credentials *c, uint64_t once, uint8_t *text, size_t n)
{
	uint8_t pad[SHA256_DIGEST_SIZE];
	size_t i;

	for (i = 0; i < n; i++) {
		if (i % sizeof(pad) == 0)
			make_pad(c, (uint64_t[]){once, i}, pad);
		text[i] ^= pad[i % sizeof(pad)];
	}
	explicit_bzero(pad, sizeof(pad));
}

static struct entry *
find_set(struct credentials *c, const struct credential *cr, enum kind kind)
{
	return c->entries[kind][be_get32(cr->digest) % SETS];
}

static struct entry *
find_entry(struct credentials *c, const struct credential *cr)
{
	struct entry *set;
	int kind, i;

	assert(mutex_is_held(&c->mutex));
	for (kind = GOOD; kind < KINDS; kind++) {
		set = find_set(c, cr, (enum kind)kind);
		for (i = 0; i < WAYS; i++)
			if (set[i].until > 0 &&
			    memeql_sec(&set[i].credential, cr, sizeof(*cr)))
				return &set[i];
	}
	return NULL;
}

bool
credentials_find(struct credentials *c, const struct credential *cr,
    int64_t now, struct credential_memory *memory)
{
	struct entry *e;

	mutex_lock(&c->mutex);
	e = find_entry(c, cr);
	if (e != NULL && e->until <= now) {
		empty_entry(e);
		e = NULL;
	}
	if (e != NULL) {
		*memory = e->memory;
		if (memory->who != NULL) {
			memory->who = identity_keep(memory->who);
			e->until = now + CREDENTIALS_GOOD_MS;
		}
	}
	mutex_unlock(&c->mutex);
	return e != NULL;
}

/* The one of a set that would be forgotten first. */
static struct entry *
find_oldest(struct entry *set)
{
	struct entry *oldest = set;
	int i;

	for (i = 1; i < WAYS; i++)
		if (set[i].until < oldest->until)
			oldest = &set[i];
	return oldest;
}

void
credentials_remember(struct credentials *c, const struct credential *cr,
    int64_t now, const struct credential_memory *memory)
{
	enum kind kind = memory->who != NULL ? GOOD : BAD;
	struct entry *e;

	mutex_lock(&c->mutex);
	if ((e = find_entry(c, cr)) != NULL)
		empty_entry(e);
	e = find_oldest(find_set(c, cr, kind));
	empty_entry(e);
	e->credential = *cr;
	e->memory = *memory;
	e->memory.who = identity_keep(memory->who);
	e->until =
	    now + (kind == GOOD ? CREDENTIALS_GOOD_MS : CREDENTIALS_BAD_MS);
	mutex_unlock(&c->mutex);
}

void
credentials_renew(struct credentials *c, const struct credential *cr,
    const struct account_mark *mark)
{
	struct entry *e;

	mutex_lock(&c->mutex);
	if ((e = find_entry(c, cr)) != NULL)
		e->memory.mark = *mark;
	mutex_unlock(&c->mutex);
}

void
credentials_forget(struct credentials *c, const struct credential *cr)
{
	struct entry *e;

	mutex_lock(&c->mutex);
	if ((e = find_entry(c, cr)) != NULL)
		empty_entry(e);
	mutex_unlock(&c->mutex);
}
