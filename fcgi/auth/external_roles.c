#include "config.h"

#include <stdlib.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/external_roles.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "store/access/login_conflict.h"
#include "store/accounts/account.h"
#include "store/bdb/tables/streams.h"
#include "store/process/transaction.h"

#define LOGINS_STREAM "$users"
#define CACHED_MS     1000

struct screening {
	const struct identity *who;
	const struct server *exempting; /* NULL: no group is exempt */
	/*
	 * Its mark is that of $users, and has the time of the lookups, by
	 * clock_mono_ms().  Its who is NULL until the result is known.
	 */
	struct credential_memory result;
	struct slice dropped; /* one of the groups that were taken out */
};

/* A login_visit_f.  ERR_TAKEN: the name is an account's, and no group's. */
static enum err
check_owner(struct txn *tx, void *arg, struct slice stream,
    const struct stream_record *record)
{
	const struct slice login = slice_from(stream, strlen(NAME_OF_ACCOUNTS));
	struct account *a = NULL;
	bool is_group = false;
	enum err e;
	size_t i;

	(void)arg;
	if (record->last < 0 && !record->is_deleted)
		return ERR_OK;
	if ((e = account_lookup(tx, login, &a)) != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_CORRUPT ? ERR_TAKEN : e;
	for (i = 0; i < a->ngroups; i++)
		is_group |= slice_eq(a->groups[i], login);
	account_free(&a);
	return is_group ? ERR_OK : ERR_TAKEN;
}

static bool
could_be_login(struct slice group)
{
	return group.n <= NAME_MAX_LOGIN && group.p[0] != '$';
}

/* Returns the number of groups; *has_doubt: one of them could be a login. */
static size_t
count_groups(const struct identity *who, bool *has_doubt)
{
	struct slice role;
	size_t at = 0, n = 0;

	*has_doubt = false;
	identity_next_role(who, &at, &role);
	for (; identity_next_role(who, &at, &role); n++)
		*has_doubt |= could_be_login(role);
	return n;
}

static enum err
drop_logins(struct txn *tx, struct screening *s)
{
	bool has_doubt;
	struct slice role,
	    *groups = xcalloc(count_groups(s->who, &has_doubt), sizeof(role));
	struct identity_parts parts = {.groups = groups};
	char name[NAME_MAX_ACCOUNT];
	enum err e = ERR_OK;
	size_t at = 0;

	identity_next_role(s->who, &at, &parts.login);
	while (e == ERR_OK && identity_next_role(s->who, &at, &role)) {
		if (could_be_login(role) &&
		    (s->exempting == NULL ||
			!external_roles_is_exempt(
			    s->exempting, parts.login, role)))
			e = login_conflict_each(
			    tx, account_stream(name, role), check_owner, NULL);
		if (e == ERR_OK) {
			groups[parts.ngroups++] = role;
		} else if (e == ERR_TAKEN) {
			s->dropped = role;
			e = ERR_OK;
		}
	}
	if (e == ERR_OK)
		e = identity_new(&s->result.who, &parts);
	free(groups);
	return e;
}

/* A transaction_f.  A cached result stands while no account was created. */
static enum err
screen_unless_known(struct txn *tx, void *arg)
{
	struct screening *s = arg;
	struct account_mark *mark = &s->result.mark;
	struct stream_record logins;
	const enum err e =
	    tbl_streams_get(tx, slice_str(LOGINS_STREAM), &logins);

	if (e == ERR_NO_STREAM)
		tbl_streams_init(&logins);
	else if (e != ERR_OK)
		return e;
	if (s->result.who != NULL && logins.last == mark->number)
		return ERR_OK;
	identity_free(&s->result.who);
	mark->number = logins.last;
	mark->updated = clock_mono_ms();
	return drop_logins(tx, s);
}

static void
log_dropped(const struct server *server, const struct screening *s)
{
	char role[LOG_QUOTE_SIZE], login[LOG_QUOTE_SIZE];

	if (s->dropped.n > 0 &&
	    refusals_admit(server->refusals,
		slice_str("a role has the name of an account")))
		log_warn("auth",
		    "the role %s of %s is ignored, because an account has or "
		    "had that name; if they should share their rights, add the "
		    "account to that group, or map the role in the issuer's "
		    "\"groups\"",
		    log_quote(role, s->dropped),
		    log_quote(login, identity_login(s->who)));
}

static bool
digest_identity(const struct credentials *cache, const struct identity *who,
    struct credential *digest)
{
	struct buf encoded = {0};
	bool is_whole;

	identity_encode(&encoded, who);
	if ((is_whole = !buf_failed(&encoded)))
		credentials_digest_token(cache, buf_slice(&encoded), digest);
	buf_fini(&encoded);
	return is_whole;
}

static enum err
renew_result(const struct server *server, struct screening *s)
{
	struct lasting now =
	    lasting_begin(server->store, slice_str(LOGINS_STREAM));
	const enum err e =
	    transaction_read(server->store, screen_unless_known, s);

	lasting_end(&now, 0);
	s->result.mark.lasting = now;
	if (e != ERR_OK)
		identity_free(&s->result.who);
	return e;
}

enum err
external_roles_screen(const struct server *server, struct credentials *cache,
    const struct identity *who, struct identity **screened)
{
	const int64_t now = clock_mono_ms();
	struct screening s = {.who = who};
	struct credential digest;
	size_t earlier_size = identity_size(who);
	bool has_doubt;
	enum err e = ERR_OK;

	count_groups(who, &has_doubt);
	*screened = has_doubt ? NULL : identity_keep(who);
	if (!has_doubt)
		return ERR_OK;
	if (!digest_identity(cache, who, &digest))
		return ERR_NO_MEMORY;
	if (credentials_find(cache, &digest, now, &s.result))
		earlier_size = identity_size(s.result.who);
	if (now - s.result.mark.updated >= CACHED_MS)
		identity_free(&s.result.who);
	if ((s.result.who == NULL ||
		!lasting_holds(server->store, &s.result.mark.lasting)) &&
	    (e = renew_result(server, &s)) == ERR_OK)
		credentials_remember(cache, &digest, now, &s.result);
	if (e == ERR_OK && identity_size(s.result.who) < earlier_size)
		log_dropped(server, &s);
	*screened = s.result.who;
	return e;
}

static bool
maps_to(const struct conf_issuer *c, struct slice group)
{
	size_t i, j;

	for (i = 0; i < c->nroles; i++)
		for (j = 0; j < c->roles[i].groups.n; j++)
			if (slice_is(group, c->roles[i].groups.items[j]))
				return true;
	return false;
}

bool
external_roles_is_exempt(
    const struct server *server, struct slice login, struct slice group)
{
	const struct conf_issuers *all = &server->conf->issuers;
	struct slice issuer;
	size_t i;

	if (!identity_is_token_name(login))
		return false;
	login = slice_from(login, strlen(IDENTITY_TOKEN));
	issuer = slice_take(&login, ':');
	for (i = 0; i < all->n; i++) {
		if (!slice_is(issuer, all->items[i].name))
			continue;
		if (all->items[i].roles != NULL)
			return maps_to(&all->items[i], group);
		return !tokens_have_external_roles(server->tokens,
		    &(struct token_mark){.issuer = (unsigned)i});
	}
	return false;
}

enum err
external_roles_screen_stored(const struct server *server, struct identity **who)
{
	struct screening s = {.who = *who, .exempting = server};
	bool has_doubt;
	enum err e;

	count_groups(*who, &has_doubt);
	if (!has_doubt)
		return ERR_OK;
	e = renew_result(server, &s);
	identity_free(who);
	*who = s.result.who;
	return e;
}
