#include "config.h"

#include <assert.h>
#include <crypt.h>
#include <nettle/base64.h>
#include <nettle/memops.h>
#include <nettle/pbkdf2.h>
#include <nettle/sha1.h>
#include <stdlib.h>

#include "store/access/system_damage.h"
#include "store/accounts/account.h"
#include "lib/alloc.h"
#include "lib/entropy.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/access/case_sensitivity.h"
#include "store/accounts/own_event.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define KIND "$y$" /* of hash: yescrypt */

#define PAGE_EVENTS 256 /* of the list of logins */

/*
 * Event Store's kind: PBKDF2 (RFC 8018) with HMAC-SHA-1 and these many rounds.
 * Behind it stand salt and hash in Base64, with a $ between them.
 */
#define KIND_OF_OTHERS "$pbkdf2-sha1$"
#define ROUNDS         1000
#define SALT_SIZE      16

/* What an account's slices point to. */
struct parsed {
	struct account account; /* first, so that it is the same pointer */
	struct buf text;
	struct slice *groups;
	struct slice salt, hash; /* of Event Store */
};

struct slice
account_stream(char out[NAME_MAX_ACCOUNT], struct slice login)
{
	const size_t n = sizeof(NAME_OF_ACCOUNTS) - 1;

	assert(login.n <= NAME_MAX_LOGIN);
	memcpy(out, NAME_OF_ACCOUNTS, n);
	if (login.n > 0)
		memcpy(out + n, login.p, login.n);
	return slice(out, n + login.n);
}

void
account_free(struct account **ap)
{
	struct parsed *p = (struct parsed *)*ap;

	if (p == NULL)
		return;
	explicit_bzero(p->text.p, p->text.n);
	buf_fini(&p->text);
	free(p->groups);
	free(p);
	*ap = NULL;
}

/* What a string says, followed by NUL; p->text has room for all of them. */
static bool
read_text(struct parsed *p, struct json_value v, struct slice *out)
{
	if (v.kind != JSON_KIND_STRING)
		return false;
	*out = json_keep(&p->text, v.text);
	buf_add_char(&p->text, '\0');
	return true;
}

static bool
read_groups(struct parsed *p, struct json_value v)
{
	struct json_value group;
	struct json_iter it;
	size_t n = 0;

	if (v.kind != JSON_KIND_ARRAY)
		return v.kind == JSON_KIND_NULL;
	for (json_iter_init(&it, v); json_iter_next(&it, &group);)
		n++;
	free(p->groups);
	p->account.groups = p->groups = xcalloc(n + 1, sizeof(*p->groups));
	p->account.ngroups = 0;
	for (json_iter_init(&it, v); json_iter_next(&it, &group);)
		if (!read_text(p, group, &p->groups[p->account.ngroups++]))
			return false;
	return true;
}

static bool
read_member(struct parsed *p, struct slice name, struct json_value v)
{
	struct account *a = &p->account;

	if (slice_is(name, "loginName"))
		return read_text(p, v, &a->login);
	if (slice_is(name, "fullName"))
		return v.kind == JSON_KIND_NULL ||
		       read_text(p, v, &a->full_name);
	if (slice_is(name, "password"))
		return read_text(p, v, &a->hash);
	if (slice_is(name, "salt"))
		return read_text(p, v, &p->salt);
	if (slice_is(name, "hash"))
		return read_text(p, v, &p->hash);
	if (slice_is(name, "groups"))
		return read_groups(p, v);
	if (slice_is(name, "disabled")) {
		a->is_disabled = slice_is(v.text, "true");
		return v.kind == JSON_KIND_BOOL;
	}
	return true;
}

/*
 * Make one text of salt and hash; there is room for it.  0.5 wrote that text
 * as the password when it changed such an account.
 */
static void
adopt_hash(struct parsed *p)
{
	size_t at = p->text.n;

	if (slice_starts(p->account.hash, KIND_OF_OTHERS))
		p->account.kurrentdb_hash = p->account.hash;
	if (p->account.kurrentdb_hash.n > 0 || p->salt.n == 0 || p->hash.n == 0)
		return;
	buf_add_str(&p->text, KIND_OF_OTHERS);
	buf_add_slice(&p->text, p->salt);
	buf_add_char(&p->text, '$');
	buf_add_slice(&p->text, p->hash);
	p->account.kurrentdb_hash = slice(p->text.p + at, p->text.n - at);
	if (p->account.hash.p == NULL)
		p->account.hash = p->account.kurrentdb_hash;
	buf_add_char(&p->text, '\0');
}

static bool
read_document(struct parsed *p, struct json_value document)
{
	struct json_iter it;
	struct json_value v;
	struct slice name;

	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);)
		if (!read_member(p, name, v))
			return false;
	adopt_hash(p);
	return !buf_failed(&p->text);
}

static bool
is_whole(const struct account *a, struct slice login)
{
	return a->login.p != NULL && slice_eq(a->login, login) &&
	       a->hash.n > 0 && a->hash.n < ACCOUNT_HASH_SIZE &&
	       memchr(a->hash.p, '\0', a->hash.n) == NULL;
}

enum err
account_parse(struct account **out, struct slice login, const struct event *ev)
{
	struct json_value document;
	struct parsed *p;

	if (!json_parse(&document, ev->data, NULL) ||
	    document.kind != JSON_KIND_OBJECT)
		return ERR_CORRUPT;
	p = xcalloc(1, sizeof(*p));
	*out = &p->account;
	/*
	 * Unescaping never lengthens a string, and each is kept at most twice,
	 * so this never grows, and pointers into it stay valid.
	 */
	if (!buf_reserve(
		&p->text, 2 * ev->data.n + sizeof(KIND_OF_OTHERS) + 1)) {
		account_free(out);
		return ERR_NO_MEMORY;
	}
	p->account.mark.number = ev->number;
	p->account.mark.updated = ev->created;
	if (read_document(p, document) && is_whole(&p->account, login))
		return ERR_OK;
	account_free(out);
	return ERR_CORRUPT;
}

enum err
account_lookup(struct txn *tx, struct slice login, struct account **out)
{
	char name[NAME_MAX_ACCOUNT];
	struct stream s;
	struct page *pg;
	bool are_exact;
	enum err e;

	if (login.n == 0 || login.n > NAME_MAX_LOGIN)
		return ERR_NO_STREAM;
	if ((e = case_sensitivity_get(tx, &are_exact)) == ERR_OK)
		e = stream_lookup(tx, account_stream(name, login), &s);
	if (e != ERR_OK)
		return e == ERR_DELETED ? ERR_NO_STREAM : e;
	pg = page_new();
	if ((e = stream_event(tx, &s, s.last, pg)) == ERR_OK)
		e = account_parse(out, login, &page_entry(pg, 0)->event);
	if (e == ERR_OK) {
		(*out)->mark.stream_id = s.id;
		(*out)->has_exact_names = are_exact;
	}
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_NO_STREAM
				 : system_damage_check(s.name, e);
}

struct lookup {
	struct slice login;
	struct account *account;
};

static enum err
look_up(struct txn *tx, void *arg)
{
	struct lookup *l = arg;

	account_free(&l->account);
	return account_lookup(tx, l->login, &l->account);
}

enum err
account_read(struct account **out, struct store *st, struct slice login)
{
	struct lookup l = {.login = login};
	enum err e = transaction_read(st, look_up, &l);

	if (e == ERR_OK)
		*out = l.account;
	else
		account_free(&l.account);
	return e;
}

struct comparison {
	struct slice login;
	const struct account_mark *mark;
	int64_t max_age; /* of its stream */
};

/* A store that was replaced may have another event under the same number. */
static enum err
compare_event(struct txn *tx, const struct stream *s, int64_t created)
{
	struct page *pg = page_new();
	enum err e =
	    system_damage_check(s->name, stream_event(tx, s, s->last, pg));

	if (e == ERR_NO_EVENT ||
	    (e == ERR_OK && page_entry(pg, 0)->event.created != created))
		e = ERR_WRONG_VERSION;
	page_free(&pg);
	return e;
}

static enum err
compare_mark(struct txn *tx, void *arg)
{
	struct comparison *c = arg;
	const struct account_mark *m = c->mark;
	char name[NAME_MAX_ACCOUNT];
	struct stream s;
	enum err e = stream_lookup(tx, account_stream(name, c->login), &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	c->max_age = s.settings.max_age;
	if (e != ERR_OK || s.last < s.first)
		return m->number == EVENT_NUMBER_NONE ? ERR_OK
						      : ERR_WRONG_VERSION;
	if (s.id != m->stream_id || s.last != m->number)
		return ERR_WRONG_VERSION;
	return compare_event(tx, &s, m->updated);
}

enum err
account_is_current(
    struct store *st, struct slice login, struct account_mark *mark)
{
	struct comparison c = {.login = login, .mark = mark};
	char name[NAME_MAX_ACCOUNT];
	struct lasting now;
	enum err e;

	if (login.n == 0 || login.n > NAME_MAX_LOGIN)
		return mark->number == EVENT_NUMBER_NONE ? ERR_OK
							 : ERR_WRONG_VERSION;
	if (lasting_holds(st, &mark->lasting))
		return ERR_OK;
	now = lasting_begin(st, account_stream(name, login));
	e = transaction_read(st, compare_mark, &c);
	lasting_end(&now, c.max_age);
	if (e == ERR_OK)
		mark->lasting = now;
	return e;
}

static void
print_text(struct buf *b, const char *name, struct slice text)
{
	buf_printf(b, "%s\n  \"%s\": ", b->n > 1 ? "," : "", name);
	json_quote(b, text);
}

static void
print_groups(struct buf *b, const struct account *a)
{
	size_t i;

	buf_add_str(b, ",\n  \"groups\": [");
	for (i = 0; i < a->ngroups; i++) {
		buf_add_str(b, i == 0 ? "\n    " : ",\n    ");
		json_quote(b, a->groups[i]);
	}
	buf_add_str(b, a->ngroups > 0 ? "\n  ]" : "]");
}

static void
print_kurrentdb_hash(struct buf *b, struct slice text)
{
	struct slice hash = slice_from(text, strlen(KIND_OF_OTHERS));

	print_text(b, "salt", slice_take(&hash, '$'));
	print_text(b, "hash", hash);
}

void
account_print(struct buf *b, const struct account *a)
{
	buf_add_char(b, '{');
	print_text(b, "loginName", a->login);
	if (a->full_name.p != NULL)
		print_text(b, "fullName", a->full_name);
	print_text(b, "password", a->hash);
	if (a->kurrentdb_hash.n > 0)
		print_kurrentdb_hash(b, a->kurrentdb_hash);
	if (a->is_disabled)
		buf_add_str(b, ",\n  \"disabled\": true");
	if (a->groups != NULL)
		print_groups(b, a);
	buf_add_str(b, "\n}");
}

enum err
account_write(struct store *st, const struct account *a, bool is_new)
{
	char name[NAME_MAX_ACCOUNT];
	struct own_event own = {.stream = account_stream(name, a->login),
	    .expected = a->mark.number,
	    .must_live = !is_new,
	    .audit = a->audit,
	    .type = is_new ? "$UserCreated" : "$UserUpdated"};
	struct buf document = {0};

	account_print(&document, a);
	return own_event_write_json(st, &own, &document);
}

enum err
account_identity(const struct account *a, struct identity **out)
{
	struct identity_parts parts = {
	    a->login, a->groups, a->ngroups, a->has_exact_names};

	return identity_new(out, &parts);
}

bool
account_password_is_valid(struct slice password)
{
	return password.n <= ACCOUNT_MAX_PASSWORD &&
	       (password.n == 0 ||
		   memchr(password.p, '\0', password.n) == NULL);
}

/*
 * Hash a password as setting, an earlier hash or what begins one, says.
 * False: libcrypt does not know how.
 */
static bool
run_crypt(
    char out[ACCOUNT_HASH_SIZE], struct slice password, const char *setting)
{
	struct crypt_data *data = xcalloc(1, sizeof(*data));
	char phrase[ACCOUNT_MAX_PASSWORD + 1];
	const char *got;
	bool ok;

	if (password.n > 0)
		memcpy(phrase, password.p, password.n);
	phrase[password.n] = '\0';
	got = crypt_r(phrase, setting, data);
	ok = got != NULL && got[0] != '*' && strlen(got) < ACCOUNT_HASH_SIZE;
	if (ok)
		memcpy(out, got, strlen(got) + 1);
	explicit_bzero(data, sizeof(*data));
	explicit_bzero(phrase, sizeof(phrase));
	free(data);
	return ok;
}

/* random: NULL for some of the system's. */
static bool
make_setting(
    char out[CRYPT_GENSALT_OUTPUT_SIZE], unsigned int cost, const char *random)
{
	return crypt_gensalt_rn(KIND, cost, random,
		   random == NULL ? 0 : (int)strlen(random), out,
		   CRYPT_GENSALT_OUTPUT_SIZE) != NULL;
}

/* Whether text is Base64 of exactly n bytes. */
static bool
decode_base64(uint8_t *out, size_t n, struct slice text)
{
	struct base64_decode_ctx ctx;
	size_t got = n;

	base64_decode_init(&ctx);
	return text.n == BASE64_ENCODE_RAW_LENGTH(n) &&
	       base64_decode_update(&ctx, &got, out, text.n, text.p) &&
	       base64_decode_final(&ctx) && got == n;
}

/* Whether it is the password of a hash that Event Store made. */
static bool
fits_others(struct slice hash, struct slice password)
{
	struct slice rest = slice_from(hash, sizeof(KIND_OF_OTHERS) - 1),
		     first = slice_take(&rest, '$');
	uint8_t salt[SALT_SIZE + 2], wanted[SHA1_DIGEST_SIZE + 2],
	    got[SHA1_DIGEST_SIZE];
	bool is;

	if (!decode_base64(salt, SALT_SIZE, first) ||
	    !decode_base64(wanted, sizeof(got), rest))
		return false;
	pbkdf2_hmac_sha1(password.n, (const uint8_t *)password.p, ROUNDS,
	    SALT_SIZE, salt, sizeof(got), got);
	is = memeql_sec(got, wanted, sizeof(got));
	explicit_bzero(got, sizeof(got));
	return is;
}

/* Take as long as for an account whose hash has this cost. */
static void
waste_time(struct slice password, unsigned int cost)
{
	char got[ACCOUNT_HASH_SIZE], setting[CRYPT_GENSALT_OUTPUT_SIZE];

	if (make_setting(setting, cost, "nobody has this."))
		run_crypt(got, password, setting);
	explicit_bzero(got, sizeof(got));
}

bool
account_has_password(
    const struct account *a, struct slice password, unsigned int cost)
{
	bool is_of_others = a != NULL && slice_starts(a->hash, KIND_OF_OTHERS);
	char got[ACCOUNT_HASH_SIZE];
	bool is;

	if (!account_password_is_valid(password))
		return false;
	if (a == NULL || is_of_others) {
		waste_time(password, cost);
		return is_of_others && fits_others(a->hash, password);
	}
	/* A NUL stands behind it. */
	is = run_crypt(got, password, a->hash.p) && strlen(got) == a->hash.n &&
	     memeql_sec(got, a->hash.p, a->hash.n);
	explicit_bzero(got, sizeof(got));
	return is;
}

enum err
account_hash(
    char out[ACCOUNT_HASH_SIZE], struct slice password, unsigned int cost)
{
	char setting[CRYPT_GENSALT_OUTPUT_SIZE];

	if (!account_password_is_valid(password))
		return ERR_INVALID;
	if (!make_setting(setting, cost, NULL) ||
	    !run_crypt(out, password, setting))
		return ERR_IO;
	return ERR_OK;
}

void
account_hash_for_kurrentdb(char out[ACCOUNT_HASH_SIZE], struct slice password)
{
	uint8_t salt[SALT_SIZE], hash[SHA1_DIGEST_SIZE];
	char *end = out + strlen(KIND_OF_OTHERS);

	memcpy(out, KIND_OF_OTHERS, sizeof(KIND_OF_OTHERS));
	entropy_fill(salt, sizeof(salt));
	pbkdf2_hmac_sha1(password.n, (const uint8_t *)password.p, ROUNDS,
	    sizeof(salt), salt, sizeof(hash), hash);
	base64_encode_raw(end, sizeof(salt), salt);
	end += BASE64_ENCODE_RAW_LENGTH(sizeof(salt));
	*end++ = '$';
	base64_encode_raw(end, sizeof(hash), hash);
	end[BASE64_ENCODE_RAW_LENGTH(sizeof(hash))] = '\0';
	explicit_bzero(hash, sizeof(hash));
}

bool
account_record_has_kurrentdb_hash(struct slice data)
{
	bool has_salt = false, has_hash = false;
	struct json_value document, v;
	struct json_iter it;
	struct slice name;

	if (!json_parse(&document, data, NULL))
		return false;
	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);) {
		if (v.kind != JSON_KIND_STRING || slice_is(v.text, "\"\""))
			continue;
		has_salt |= slice_is(name, "salt");
		has_hash |= slice_is(name, "hash");
	}
	return has_salt && has_hash;
}

bool
account_hash_is_old(struct slice hash, unsigned int cost)
{
	char setting[CRYPT_GENSALT_OUTPUT_SIZE];
	const char *end;
	size_t n;

	if (!make_setting(setting, cost, "nobody has this."))
		return false;
	/* "$y$<cost>$<salt>" */
	end = strchr(setting + sizeof(KIND) - 1, '$');
	n = end == NULL ? 0 : (size_t)(end - setting) + 1;
	return hash.n < n || memcmp(hash.p, setting, n) != 0;
}

struct logins {
	struct page *page;
	int64_t next; /* the event to read next */
	int64_t last; /* of $users */
	char **logins;
	size_t n, size;
};

static enum err
read_logins_page(struct txn *tx, void *arg)
{
	struct logins *l = arg;
	struct stream_range range;
	struct stream s;
	enum err e;

	page_reset(l->page);
	if ((e = stream_lookup(tx, slice_str("$users"), &s)) != ERR_OK)
		return e;
	if (l->next < s.first)
		l->next = s.first;
	l->last = s.last;
	range = (struct stream_range){l->next, l->next + PAGE_EVENTS - 1};
	return stream_page(tx, &s, &range, l->page);
}

static enum err
add_login(struct logins *l, struct slice login)
{
	if (login.n == 0 || login.n > NAME_MAX_LOGIN ||
	    memchr(login.p, '\0', login.n) != NULL)
		return ERR_OK;
	if (l->n == ACCOUNT_MAX_LOGINS)
		return ERR_TOO_LARGE;
	if (l->n == l->size) {
		l->size = l->size == 0 ? 64 : 2 * l->size;
		l->logins = xrealloc(l->logins, l->size * sizeof(*l->logins));
	}
	l->logins[l->n++] = xstrndup(login.p, login.n);
	return ERR_OK;
}

static enum err
add_page(struct logins *l)
{
	const struct event *ev;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < page_count(l->page) && e == ERR_OK; i++) {
		ev = &page_entry(l->page, i)->event;
		if (slice_is(ev->type, "$User"))
			e = add_login(l, ev->data);
	}
	l->next += PAGE_EVENTS;
	return e;
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the walk. */
static enum err
add_login_of_stream(void *l, struct slice name, const struct stream_record *r)
{
	(void)r;
	return slice_starts(name, NAME_OF_ACCOUNTS)
		   ? add_login(l, slice_from(name, strlen(NAME_OF_ACCOUNTS)))
		   : ERR_NO_EVENT;
}

/* For when $users is damaged.  It replaces the logins that were found. */
static enum err
scan_account_streams(struct txn *tx, void *arg)
{
	struct logins *l = arg;
	const struct tbl_streams_walk walk = {
	    .after = slice_str(NAME_OF_ACCOUNTS),
	    .each = add_login_of_stream,
	    .arg = l};
	enum err e;

	while (l->n > 0)
		free(l->logins[--l->n]);
	e = tbl_streams_each(tx, &walk);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static int
compare_logins(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static enum err
read_logins(struct logins *l, struct store *st)
{
	enum err e;

	do {
		e = transaction_read(st, read_logins_page, l);
		if (e == ERR_OK)
			e = add_page(l);
	} while (e == ERR_OK && l->next <= l->last);
	if (e == ERR_CORRUPT || e == ERR_IO)
		e = transaction_read(st, scan_account_streams, l);
	if (l->n > 0)
		qsort(l->logins, l->n, sizeof(*l->logins), compare_logins);
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

static enum err
pass_account(
    struct store *st, const char *login, account_each_f *each, void *arg)
{
	struct account *a = NULL;
	enum err e = account_read(&a, st, slice_str(login));

	if (e == ERR_OK)
		each(arg, a);
	account_free(&a);
	return e == ERR_NO_STREAM || e == ERR_CORRUPT ? ERR_OK : e;
}

enum err
account_list(struct store *st, account_each_f *each, void *arg)
{
	struct logins l = {.page = page_new()};
	enum err e = read_logins(&l, st);
	size_t i;

	for (i = 0; i < l.n && e == ERR_OK; i++)
		if (i == 0 || strcmp(l.logins[i - 1], l.logins[i]) != 0)
			e = pass_account(st, l.logins[i], each, arg);
	for (i = 0; i < l.n; i++)
		free(l.logins[i]);
	free(l.logins);
	page_free(&l.page);
	return e;
}
