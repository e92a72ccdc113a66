#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/logging/log.h"
#include "store/access/case_sensitivity.h"
#include "store/accounts/account.h"
#include "store/accounts/own_event.h"
#include "store/accounts/users.h"
#include "store/audit/record.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/read/stream.h"

#define LOGINS_STREAM        "$users"
#define NOTIFICATIONS_STREAM "$users-password-notifications"
#define TRIES                100
#define REPEAT_S             60

/* Of a new store's accounts, unless they are given another. */
#define DEFAULT_PASSWORD "changeit"

/* Of the streams that are written here; the reference gives them the same. */
#define LOGINS_METADATA                                     \
	"{\"$acl\":{\"$r\":\"$admins\",\"$w\":\"$admins\"," \
	"\"$d\":\"$admins\",\"$mr\":\"$admins\",\"$mw\":\"$admins\"}}"
#define ACCOUNT_METADATA                                    \
	"{\"$acl\":{\"$w\":\"$admins\",\"$d\":\"$admins\"," \
	"\"$mw\":\"$admins\"}}"
#define NOTIFICATIONS_METADATA "{\"$maxAge\":3600}"

struct first_account {
	const char *login, *full_name, *group;
};
static const struct first_account first_admin = {
    ACCOUNT_ADMIN, "Event Store Administrator", IDENTITY_ADMINS};
static const struct first_account first_ops = {
    ACCOUNT_OPS, "Event Store Operations", IDENTITY_OPS};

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
	if (identity_size(who) > IDENTITY_USUAL_SIZE)
		e = ERR_TOO_LARGE;
	identity_free(&who);
	return e == ERR_OK || REFUSE(why,
				  "The group names are too long: the limit is "
				  "about %d bytes in total.",
				  IDENTITY_USUAL_SIZE);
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
	struct account *account; /* NULL: none, or a damaged one */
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
	if (e != ERR_NO_STREAM && e != ERR_CORRUPT)
		return e;
	e = stream_lookup(tx, account_stream(name, p->login), &s);
	p->last = s.last;
	p->has_acl = s.settings.acl.n > 0;
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	return login_conflict_check(tx, s.name, p->why);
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

static struct slice
prepare_record(char **storage, const struct users *u, const char *action,
    const struct account *a)
{
	json_t *groups = a->groups != NULL ? json_array() : NULL;
	size_t i;

	for (i = 0; groups != NULL && i < a->ngroups; i++)
		json_array_append_new(groups, audit_text(a->groups[i]));
	return audit_prepare(storage, u->actor.p != NULL ? action : NULL,
	    u->actor,
	    json_pack(
		"{so so*}", "account", audit_text(a->login), "groups", groups));
}

static enum err
write_audited(
    const struct users *u, struct account *a, const char *action, bool is_new)
{
	char *record;
	enum err e;

	a->audit = prepare_record(&record, u, action, a);
	e = account_write(u->store, a, is_new);
	free(record);
	return e;
}

struct hashes {
	char own[ACCOUNT_HASH_SIZE], kurrentdb[ACCOUNT_HASH_SIZE];
};

/* Give an account a password.  It borrows the hashes. */
static enum err
hash_password(const struct users *u, struct account *a, struct hashes *h,
    struct slice password)
{
	enum switch_phase phase;
	enum err e;

	if ((e = account_hash(h->own, password, u->cost)) != ERR_OK ||
	    (e = transaction_read(
		 u->store, tbl_switchover_get_phase, &phase)) != ERR_OK)
		return e;
	h->kurrentdb[0] = '\0';
	if (phase != SWITCH_NONE)
		account_hash_for_kurrentdb(h->kurrentdb, password);
	a->hash = slice_str(h->own);
	a->kurrentdb_hash = slice_str(h->kurrentdb);
	return ERR_OK;
}

static enum err
write_account(const struct users *u, const struct user_wish *w, int64_t last)
{
	struct hashes hashes;
	struct account a = {.login = w->login,
	    .full_name = w->full_name,
	    .groups = w->groups,
	    .ngroups = w->ngroups,
	    .mark.number = last};
	const enum err e = hash_password(u, &a, &hashes, w->password);

	return e == ERR_OK ? write_audited(u, &a, "AccountCreated", true) : e;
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
	enum err e = transaction_read(u->store, find_place, &p);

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
	struct hashes hashes;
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
	return !clock_has_elapsed(
	    a->mark.updated, REPEAT_S * CLOCK_TICKS_PER_S);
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
	return e == ERR_OK ? hash_password(u, a, &n->hashes, n->wanted) : e;
}

static const char *
action_of_edit(const struct edit *c)
{
	if (c->password != NULL)
		return c->password->current.p != NULL ? "PasswordChanged"
						      : "PasswordReset";
	if (c->is_disabled != NULL)
		return *c->is_disabled ? "AccountDisabled" : "AccountEnabled";
	return "AccountChanged";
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
	return write_audited(u, &changed, action_of_edit(c), false);
}

static enum err
delete_account(const struct users *u, struct slice login, int64_t expected)
{
	char name[NAME_MAX_ACCOUNT], *record;
	struct append a = {.kind = APPEND_SOFT_DELETE,
	    .stream = account_stream(name, login),
	    .expected = expected,
	    .who = identity_server(),
	    .audit = prepare_record(&record, u, "AccountDeleted",
		&(struct account){.login = login})};
	const enum err e =
	    submit_change(u->store, &(struct change){.appends = &a});

	free(record);
	return e;
}

/* The node's operator must have a way in, so admin starts over as it began. */
static enum err
replace_admin(const struct users *u, const struct edit *c)
{
	const struct slice group = slice_str(first_admin.group);
	struct account a = {.login = slice_str(first_admin.login),
	    .full_name = slice_str(first_admin.full_name),
	    .groups = &group,
	    .ngroups = 1};
	char why[USERS_WHY_SIZE];
	struct place p = {.login = a.login, .why = why};
	enum err e = transaction_read(u->store, find_place, &p);

	if (p.account != NULL)
		e = ERR_WRONG_VERSION; /* it can be read by now */
	account_free(&p.account);
	a.mark.number = p.last;
	return e == ERR_OK ? update_account(u, &a, c) : e;
}

static enum err
change_once(const struct users *u, struct slice login, const struct edit *c)
{
	struct account *a = NULL;
	enum err e = account_read(&a, u->store, login);

	if (e == ERR_OK && !c->deletes)
		e = update_account(u, a, c);
	else if (e == ERR_OK)
		e = delete_account(u, login, a->mark.number);
	else if (e == ERR_CORRUPT && c->deletes)
		e = delete_account(u, login, EXPECT_ANY);
	else if (e == ERR_CORRUPT && slice_is(login, ACCOUNT_ADMIN) &&
		 c->password != NULL && c->password->current.p == NULL)
		e = replace_admin(u, c);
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
 * The first event of a stream that must never have been there.  By default
 * its id is always the same, so whoever comes second finds it done.
 */
static enum err
write_first(struct store *st, struct own_event *own)
{
	own->expected = EXPECT_NO_STREAM;
	own->must_live = true;
	if (guid_is_zero(&own->id))
		guid_from_name(&own->id, own->stream);
	return own_event_write(st, own);
}

static enum err
print_first_account(struct buf *b, const struct first_account *first,
    const char *password, unsigned int cost)
{
	const struct slice groups[] = {slice_str(first->group)};
	struct account a = {.login = slice_str(first->login),
	    .full_name = slice_str(first->full_name),
	    .groups = groups,
	    .ngroups = 1};
	char hash[ACCOUNT_HASH_SIZE];
	enum err e = account_hash(hash,
	    slice_str(password != NULL ? password : DEFAULT_PASSWORD), cost);

	if (e != ERR_OK)
		return e;
	a.hash = slice_str(hash);
	account_print(b, &a);
	return buf_failed(b) ? ERR_NO_MEMORY : ERR_OK;
}

static enum err
write_first_account(const struct users *u, const struct first_account *first,
    const char *password)
{
	char name[NAME_MAX_ACCOUNT], meta[STREAM_MAX_META_NAME];
	struct buf account = {0};
	enum err e = print_first_account(&account, first, password, u->cost);
	struct own_event created = {
	    .stream = account_stream(name, slice_str(first->login)),
	    .type = "$UserCreated",
	    .data = buf_slice(&account),
	    .is_json = true};
	struct own_event acl = {.stream = name_meta(meta, created.stream),
	    .type = "$metadata",
	    .data = slice_str(ACCOUNT_METADATA),
	    .is_json = true};

	/* With the usual id, an import would take it for "changeit". */
	if (password != NULL)
		guid_random(&created.id);
	if (e == ERR_OK && (e = write_first(u->store, &acl)) == ERR_OK)
		e = write_first(u->store, &created);
	buf_fini(&account);
	return e == ERR_WRONG_VERSION ? ERR_OK : e; /* another was first */
}

/* The list of logins comes last, since it marks the store as begun. */
static enum err
begin_store(const struct users *u)
{
	struct own_event exact = {.stream = slice_str(CASE_SENSITIVITY_STREAM),
	    .type = "$Enabled",
	    .data = slice_str("{}"),
	    .is_json = true};
	struct own_event acl = {.stream = slice_str("$$" LOGINS_STREAM),
	    .type = "$metadata",
	    .data = slice_str(LOGINS_METADATA),
	    .is_json = true};
	struct own_event login = {.stream = slice_str(LOGINS_STREAM),
	    .type = "$User",
	    .data = slice_str(ACCOUNT_ADMIN)};
	enum err e = ERR_OK;

	/* A move from a server without accounts has made that setting. */
	if (u->as_kurrentdb && ((e = write_first(u->store, &exact)) == ERR_OK ||
				   e == ERR_WRONG_VERSION))
		e = write_first_account(u, &first_ops, u->ops_password);
	if (e != ERR_OK ||
	    (e = write_first_account(u, &first_admin, u->admin_password)) !=
		ERR_OK ||
	    (e = write_first(u->store, &acl)) != ERR_OK)
		return e;
	return write_first(u->store, &login);
}

/* The last event numbers of two streams. */
struct beginnings {
	int64_t logins, ops;
};

/* What was deleted counts: it must not bring the default password back. */
static enum err
find_last_number(struct txn *tx, const char *name, int64_t *last)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(name), &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	*last = e == ERR_DELETED ? INT64_MAX : s.last;
	return ERR_OK;
}

static enum err
find_beginnings(struct txn *tx, void *arg)
{
	struct beginnings *b = arg;
	enum err e = find_last_number(tx, LOGINS_STREAM, &b->logins);

	return e != ERR_OK
		   ? e
		   : find_last_number(tx, "$user-" ACCOUNT_OPS, &b->ops);
}

/* Put ops in the list of logins, or create it in a store that is not new. */
static enum err
complete_ops(const struct users *u, const struct beginnings *b)
{
	const struct slice group = slice_str(first_ops.group);
	struct user_wish w = {.login = slice_str(first_ops.login),
	    .full_name = slice_str(first_ops.full_name),
	    .groups = &group,
	    .ngroups = 1};
	struct own_event login = {.stream = slice_str(LOGINS_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "$User",
	    .data = w.login};
	char why[USERS_WHY_SIZE];
	enum err e;

	if (b->ops != EVENT_NUMBER_NONE)
		return u->as_kurrentdb && b->logins <= 0
			   ? write_once(u->store, &login)
			   : ERR_OK;
	if (u->ops_password == NULL)
		return ERR_OK;
	w.password = slice_str(u->ops_password);
	e = users_create(u, &w, why);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
replace_default(const struct users *u, const char *login, const char *password)
{
	struct account *a = NULL;
	enum err e;

	if (password == NULL || strcmp(password, DEFAULT_PASSWORD) == 0)
		return ERR_OK;
	e = account_read(&a, u->store, slice_str(login));
	if (e == ERR_OK &&
	    account_has_password(a, slice_str(DEFAULT_PASSWORD), u->cost))
		e = users_reset_password(
		    u, slice_str(login), slice_str(password));
	account_free(&a);
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_CORRUPT
		   ? ERR_OK
		   : e;
}

enum err
users_begin(const struct users *u)
{
	struct beginnings b;
	enum err e = transaction_read(u->store, find_beginnings, &b);

	if (e != ERR_OK)
		return e;
	if (b.logins == EVENT_NUMBER_NONE) {
		e = begin_store(u);
		b.ops = u->as_kurrentdb ? 0 : b.ops;
	} else if ((e = replace_default(u, ACCOUNT_ADMIN, u->admin_password)) ==
		   ERR_OK) {
		e = replace_default(u, ACCOUNT_OPS, u->ops_password);
	}
	if (e == ERR_OK)
		e = complete_ops(u, &b);
	return e == ERR_DELETED ? ERR_OK : e;
}

enum err
users_look_for_default(struct store *st, const char *login, bool *is_there)
{
	struct account *a = NULL;
	enum err e = account_read(&a, st, slice_str(login));

	*is_there = e == ERR_OK && !a->is_disabled &&
		    account_has_password(
			a, slice_str(DEFAULT_PASSWORD), ACCOUNT_DEFAULT_COST);
	account_free(&a);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

void
users_warn_of_default(struct store *st)
{
	static const char *const logins[] = {ACCOUNT_ADMIN, ACCOUNT_OPS};
	bool is_there;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(logins); i++)
		if (users_look_for_default(st, logins[i], &is_there) ==
			ERR_OK &&
		    is_there)
			log_warn("users",
			    "the account %s still has the default "
			    "password: change it",
			    logins[i]);
}
