#include "config.h"

#include <stdio.h>

#include "store/accounts/account.h"
#include "store/accounts/own_event.h"
#include "store/accounts/users.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/base/identity.h"
#include "store/base/json.h"
#include "store/base/log.h"
#include "store/node/run.h"
#include "store/node/submit.h"
#include "store/streams/stream.h"

#define LOGINS_STREAM        "$users"
#define NOTIFICATIONS_STREAM "$users-password-notifications"
#define TRIES                100
#define REPEAT_S             60

/* A new store's only account has it. */
#define DEFAULT_PASSWORD "changeit"

/* Of the streams that are written here; the reference gives them the same. */
#define LOGINS_METADATA                                     \
	"{\"$acl\":{\"$r\":\"$admins\",\"$w\":\"$admins\"," \
	"\"$d\":\"$admins\",\"$mr\":\"$admins\",\"$mw\":\"$admins\"}}"
#define ACCOUNT_METADATA                                    \
	"{\"$acl\":{\"$w\":\"$admins\",\"$d\":\"$admins\"," \
	"\"$mw\":\"$admins\"}}"
#define NOTIFICATIONS_METADATA "{\"$maxAge\":3600}"

/* Say in a sentence why a wish does not fit; false. */
#define REFUSE(why, ...) (snprintf(why, USERS_WHY_SIZE, __VA_ARGS__), false)

static bool
is_printable(struct slice s)
{
	size_t i;

	for (i = 0; i < s.n; i++)
		if ((unsigned char)s.p[i] < ' ' || s.p[i] == '\x7f')
			return false;
	return json_utf8_valid(s);
}

/* A login must not have a colon: in HTTP Basic it ends there (RFC 7617). */
bool
users_login_fits(struct slice login, char why[USERS_WHY_SIZE])
{
	if (login.n == 0)
		return REFUSE(why, "An account needs a login.");
	if (login.n > NAME_MAX_LOGIN)
		return REFUSE(why, "A login can be at most %d bytes long.",
		    NAME_MAX_LOGIN);
	if (!is_printable(login))
		return REFUSE(
		    why, "A login must be UTF-8 without control characters.");
	if (login.p[0] == '$')
		return REFUSE(why, "Names that begin with $ are reserved: a "
				   "login must begin with another character.");
	if (memchr(login.p, ':', login.n) != NULL)
		return REFUSE(why, "A login must not contain a colon, which "
				   "Basic authentication cannot send.");
	return true;
}

bool
users_password_fits(struct slice password, char why[USERS_WHY_SIZE])
{
	if (password.n == 0)
		return REFUSE(why, "An account needs a password.");
	if (password.n > ACCOUNT_MAX_PASSWORD)
		return REFUSE(why, "A password can be at most %d bytes long.",
		    ACCOUNT_MAX_PASSWORD);
	if (!is_printable(password))
		return REFUSE(why,
		    "A password must be UTF-8 without control characters.");
	return true;
}

/* All of an account's roles must fit into an identity. */
bool
users_details_fit(const struct user_wish *w, char why[USERS_WHY_SIZE])
{
	struct identity_parts parts = {
	    .login = w->login, .groups = w->groups, .ngroups = w->ngroups};
	struct identity *who = NULL;
	enum err e;
	size_t i;

	if (w->full_name.n > USERS_MAX_FULL_NAME || !is_printable(w->full_name))
		return REFUSE(why,
		    "A full name must be UTF-8 without control characters, and "
		    "at most %d bytes long.",
		    USERS_MAX_FULL_NAME);
	for (i = 0; i < w->ngroups; i++)
		if (w->groups[i].n == 0 || !is_printable(w->groups[i]))
			return REFUSE(why,
			    "A group name must be UTF-8 without control "
			    "characters, and must not be empty.");
	e = identity_new(&who, &parts);
	identity_free(&who);
	return e == ERR_OK || REFUSE(why,
				  "The group names are too long: the limit is "
				  "about %d bytes in total.",
				  IDENTITY_MAX_SIZE);
}

/* An event that a stream has once, since its id is made of what it says. */
static enum err
write_once(struct store *st, struct own_event *own)
{
	struct buf name = {0};
	enum err e = ERR_NO_MEMORY;

	buf_add_slice(&name, own->stream);
	buf_add_char(&name, '/');
	buf_add_slice(&name, own->data);
	guid_from_name(&own->id, buf_slice(&name));
	if (!buf_failed(&name))
		e = own_event_write(st, own);
	buf_fini(&name);
	return e;
}

/* Tell whoever remembers the checked password to forget it. */
static enum err
notify(struct store *st, struct slice login)
{
	struct own_event metadata = {
	    .stream = slice_str("$$" NOTIFICATIONS_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "$metadata",
	    .data = slice_str(NOTIFICATIONS_METADATA),
	    .is_json = true};
	struct own_event own = {.stream = slice_str(NOTIFICATIONS_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "$PasswordChanged"};
	struct buf document = {0};
	enum err e;

	if ((e = write_once(st, &metadata)) != ERR_OK)
		return e;
	buf_add_str(&document, "{\n  \"loginName\": ");
	json_quote(&document, login);
	buf_add_str(&document, "\n}");
	return own_event_write_json(st, &own, &document);
}

/* Where an account stands, or would. */
struct place {
	struct slice login;
	struct account *account; /* NULL: there is none */
	int64_t last;            /* its stream's last number */
	bool has_acl;            /* the stream has metadata with an $acl */
	char *why;               /* a sentence, if there cannot be an account */
};

static enum err
find_place(struct txn *tx, void *arg)
{
	char name[NAME_MAX_ACCOUNT];
	struct place *p = arg;
	struct stream s;
	enum err e;

	account_free(&p->account);
	e = account_lookup(tx, p->login, &p->account);
	if (e != ERR_NO_STREAM)
		return e;
	e = stream_lookup(tx, account_stream(name, p->login), &s);
	p->last = s.last;
	p->has_acl = s.settings.acl.n > 0;
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	return namesake_check(tx, s.name, p->why);
}

static enum err
write_acl(struct store *st, struct slice login)
{
	char name[NAME_MAX_ACCOUNT], meta[STREAM_MAX_META_NAME];
	struct own_event own = {
	    .stream = name_meta(meta, account_stream(name, login)),
	    .expected = EXPECT_ANY,
	    .type = "$metadata",
	    .data = slice_str(ACCOUNT_METADATA),
	    .is_json = true};

	return own_event_write(st, &own);
}

static enum err
write_account(const struct users *u, const struct user_wish *w, int64_t last)
{
	char hash[ACCOUNT_HASH_SIZE];
	struct account a = {.login = w->login,
	    .full_name = w->full_name,
	    .groups = w->groups,
	    .ngroups = w->ngroups,
	    .mark.number = last};
	enum err e = account_hash(hash, w->password, u->cost);

	a.hash = slice_str(hash);
	return e == ERR_OK ? account_write(u->store, &a, true) : e;
}

/*
 * Write first who may write to the account's stream, then the account, then its
 * name.  If this is cut short, the account is either not there or not in the
 * list, until it is made again.
 */
static enum err
create_once(
    const struct users *u, const struct user_wish *w, char why[USERS_WHY_SIZE])
{
	struct own_event own = {.stream = slice_str(LOGINS_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "$User",
	    .data = w->login};
	struct place p = {.login = w->login, .why = why};
	enum err e = run_read(u->store, find_place, &p);

	if (e == ERR_OK && p.account != NULL) {
		if (!account_has_password(p.account, w->password, u->cost))
			e = ERR_TAKEN;
	} else if (e == ERR_OK) {
		if (!p.has_acl)
			e = write_acl(u->store, w->login);
		if (e == ERR_OK)
			e = write_account(u, w, p.last);
	}
	account_free(&p.account);
	if (e == ERR_OK)
		e = write_once(u->store, &own);
	return e;
}

enum err
users_create(
    const struct users *u, const struct user_wish *w, char why[USERS_WHY_SIZE])
{
	int i;
	enum err e = ERR_WRONG_VERSION;

	why[0] = '\0';
	for (i = 0; i < TRIES && e == ERR_WRONG_VERSION; i++)
		e = create_once(u, w, why);
	return e == ERR_WRONG_VERSION ? ERR_BUSY : e;
}

struct new_password {
	struct slice wanted;
	struct slice current; /* p NULL: need not be known */
	char hash[ACCOUNT_HASH_SIZE];
};

/* What is to become of an account; what is NULL stays as it is. */
struct edit {
	const struct user_wish *details;
	const bool *is_disabled;
	struct new_password *password;
	bool deletes;
	bool notifies;
};

/* Whether an answer may just have been lost on the way. */
static bool
was_just_changed(const struct account *a)
{
	return clock_now_ticks() - a->mark.updated <
	       REPEAT_S * CLOCK_TICKS_PER_S;
}

/* Both are tried whatever comes of it, so that it always takes as long. */
static enum err
check_current(
    const struct users *u, const struct account *a, struct new_password *n)
{
	bool is_current = account_has_password(a, n->current, u->cost);
	bool is_repeat = account_has_password(a, n->wanted, u->cost);

	if (a == NULL)
		return ERR_NO_STREAM;
	if (a->is_disabled)
		return ERR_DENIED;
	if (is_current || (is_repeat && was_just_changed(a)))
		return ERR_OK;
	return ERR_DENIED;
}

static enum err
change_password(
    const struct users *u, struct account *a, struct new_password *n)
{
	enum err e = ERR_OK;

	if (n->current.p != NULL)
		e = check_current(u, a, n);
	if (e == ERR_OK)
		e = account_hash(n->hash, n->wanted, u->cost);
	a->hash = slice_str(n->hash);
	return e;
}

static enum err
update_account(
    const struct users *u, const struct account *a, const struct edit *c)
{
	const struct user_wish *w = c->details;
	struct account changed = *a;
	enum err e = ERR_OK;

	if (c->is_disabled != NULL)
		changed.is_disabled = *c->is_disabled;
	if (c->password != NULL)
		e = change_password(u, &changed, c->password);
	if (w != NULL && w->full_name.p != NULL)
		changed.full_name = w->full_name;
	if (w != NULL && w->groups != NULL) {
		changed.groups = w->groups;
		changed.ngroups = w->ngroups;
	}
	if (e != ERR_OK ||
	    (a->is_disabled == changed.is_disabled &&
		a->hash.p == changed.hash.p && a->groups == changed.groups &&
		a->full_name.p == changed.full_name.p))
		return e;
	return account_write(u->store, &changed, false);
}

static enum err
delete_account(struct store *st, struct slice login, int64_t expected)
{
	char name[NAME_MAX_ACCOUNT];
	struct append a = {.kind = APPEND_SOFT_DELETE,
	    .stream = account_stream(name, login),
	    .expected = expected,
	    .who = identity_server()};

	return submit_change(st, &(struct change){.appends = &a});
}

static enum err
change_once(const struct users *u, struct slice login, const struct edit *c)
{
	struct account *a = NULL;
	enum err e = account_read(&a, u->store, login);

	if (e == ERR_OK && !c->deletes)
		e = update_account(u, a, c);
	else if (e == ERR_OK)
		e = delete_account(u->store, login, a->mark.number);
	else if (e == ERR_CORRUPT && c->deletes)
		e = delete_account(u->store, login, EXPECT_ANY);
	account_free(&a);
	return e == ERR_DELETED ? ERR_NO_STREAM : e;
}

static enum err
change_account(const struct users *u, struct slice login, const struct edit *c)
{
	enum err e = ERR_WRONG_VERSION;
	int i;

	for (i = 0; i < TRIES && e == ERR_WRONG_VERSION; i++)
		e = change_once(u, login, c);
	if (e == ERR_OK && c->notifies)
		e = notify(u->store, login);
	return e == ERR_WRONG_VERSION ? ERR_BUSY : e;
}

enum err
users_update(const struct users *u, const struct user_wish *w)
{
	return change_account(u, w->login, &(struct edit){.details = w});
}

enum err
users_disable(const struct users *u, struct slice login)
{
	return change_account(u, login,
	    &(struct edit){.is_disabled = &(bool){true}, .notifies = true});
}

enum err
users_enable(const struct users *u, struct slice login)
{
	return change_account(
	    u, login, &(struct edit){.is_disabled = &(bool){false}});
}

enum err
users_delete(const struct users *u, struct slice login)
{
	return change_account(
	    u, login, &(struct edit){.deletes = true, .notifies = true});
}

static enum err
set_password(const struct users *u, struct slice login, struct new_password *n)
{
	enum err e = change_account(
	    u, login, &(struct edit){.password = n, .notifies = true});

	if (e == ERR_NO_STREAM && n->current.p != NULL)
		e = check_current(u, NULL, n);
	return e;
}

enum err
users_reset_password(
    const struct users *u, struct slice login, struct slice password)
{
	struct new_password n = {.wanted = password};

	return set_password(u, login, &n);
}

enum err
users_change_password(
    const struct users *u, struct slice login, const struct users_passwords *p)
{
	struct new_password n = {.wanted = p->wanted, .current = p->current};

	return set_password(u, login, &n);
}

/*
 * The first event of a stream that must never have been there.  Its id is
 * always the same, so whoever comes second finds it done.
 */
static enum err
write_first(struct store *st, struct own_event *own)
{
	own->expected = EXPECT_NO_STREAM;
	own->must_live = true;
	guid_from_name(&own->id, own->stream);
	return own_event_write(st, own);
}

static enum err
print_admin(struct buf *b, unsigned int cost)
{
	const struct slice groups[] = {slice_str(IDENTITY_ADMINS)};
	struct account a = {.login = slice_str(ACCOUNT_ADMIN),
	    .full_name = slice_str("Event Store Administrator"),
	    .groups = groups,
	    .ngroups = 1};
	char hash[ACCOUNT_HASH_SIZE];
	enum err e = account_hash(hash, slice_str(DEFAULT_PASSWORD), cost);

	if (e != ERR_OK)
		return e;
	a.hash = slice_str(hash);
	account_print(b, &a);
	return buf_failed(b) ? ERR_NO_MEMORY : ERR_OK;
}

static enum err
write_first_account(struct store *st, unsigned int cost)
{
	struct buf account = {0};
	enum err e = print_admin(&account, cost);
	/* The last one is what has_users() looks for. */
	struct own_event events[] = {
	    {.stream = slice_str("$$$user-" ACCOUNT_ADMIN),
		.type = "$metadata",
		.data = slice_str(ACCOUNT_METADATA),
		.is_json = true},
	    {.stream = slice_str("$user-" ACCOUNT_ADMIN),
		.type = "$UserCreated",
		.data = buf_slice(&account),
		.is_json = true},
	    {.stream = slice_str("$$" LOGINS_STREAM),
		.type = "$metadata",
		.data = slice_str(LOGINS_METADATA),
		.is_json = true},
	    {.stream = slice_str(LOGINS_STREAM),
		.type = "$User",
		.data = slice_str(ACCOUNT_ADMIN)},
	};
	size_t i;

	for (i = 0; i < sizeof(events) / sizeof(events[0]); i++)
		if (e == ERR_OK)
			e = write_first(st, &events[i]);
	buf_fini(&account);
	return e;
}

/* What was deleted must not bring the default password back. */
static enum err
has_users(struct txn *tx, void *arg)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(LOGINS_STREAM), &s);

	(void)arg;
	return e == ERR_NO_STREAM && s.last != EVENT_NUMBER_NONE ? ERR_OK : e;
}

enum err
users_begin(const struct users *u)
{
	enum err e = run_read(u->store, has_users, NULL);

	if (e == ERR_NO_STREAM)
		e = write_first_account(u->store, u->cost);
	return e == ERR_DELETED ? ERR_OK : e;
}

enum err
users_look_for_default(struct store *st, bool *is_there)
{
	struct account *admin = NULL;
	enum err e = account_read(&admin, st, slice_str(ACCOUNT_ADMIN));

	*is_there = e == ERR_OK && !admin->is_disabled &&
		    account_has_password(admin, slice_str(DEFAULT_PASSWORD),
			ACCOUNT_DEFAULT_COST);
	account_free(&admin);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

void
users_warn_of_default(struct store *st)
{
	bool is_there;

	if (users_look_for_default(st, &is_there) == ERR_OK && is_there)
		log_warn("users",
		    "the account " ACCOUNT_ADMIN " still has the default "
		    "password: change it");
}
