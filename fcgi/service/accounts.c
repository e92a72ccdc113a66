#include "config.h"

#include "fcgi/auth/auth.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/accounts.h"
#include "fcgi/service/connectors/rights.h"
#include "fcgi/service/projections/rights.h"
#include "fcgi/service/role_conflict.h"
#include "lib/config/conf.h"
#include "lib/identity.h"

static struct users
users_of(struct request *r)
{
	return (struct users){.store = r->server->store,
	    .cost = r->server->conf->password_cost,
	    .actor = identity_login(r->who)};
}

/* Turn the store's error into the result. */
static bool
conclude(struct request *r, struct slice login, enum err e)
{
	if (e == ERR_OK)
		return true;
	r->failure.login = login;
	if (e == ERR_NO_STREAM)
		return fail_because(
		    r, ERR_NO_ACCOUNT, "There is no such account.");
	if (e == ERR_TAKEN)
		return fail_because(r, ERR_ACCOUNT_EXISTS,
		    "The account already exists with a different password.");
	if (e == ERR_DENIED)
		return fail_titled(r, e, NULL,
		    "Only members of $admins can manage accounts; other users "
		    "can view their own account and change a password that "
		    "they know.");
	return fail_with(r, e);
}

bool
accounts_check_admin(struct request *r, struct slice login)
{
	return identity_is_admin(r->who) || conclude(r, login, ERR_DENIED);
}

bool
accounts_list(struct request *r, account_each_f *each, void *arg)
{
	struct slice none = slice("", 0);

	return accounts_check_admin(r, none) &&
	       conclude(r, none, account_list(r->server->store, each, arg));
}

bool
accounts_read(struct request *r, struct slice login, struct account **a)
{
	bool is_own = r->who != NULL && slice_eq(identity_login(r->who), login);

	return (is_own || accounts_check_admin(r, login)) &&
	       conclude(r, login, account_read(a, r->server->store, login));
}

bool
accounts_command(struct request *r, struct slice login, accounts_command_f *f)
{
	struct users u = users_of(r);

	if (!accounts_check_admin(r, login))
		return false;
	connector_rights_adopt_all(r->server);
	projection_rights_adopt_all(r->server);
	return conclude(r, login, f(&u, login));
}

bool
accounts_create(struct request *r, const struct user_wish *w)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];
	enum err e;

	if (!users_login_fits(w->login, why) || !users_details_fit(w, why) ||
	    !users_password_fits(w->password, why))
		return fail_because(r, ERR_INVALID, why);
	if (!role_conflict_check(r, w) || !auth_enter(r, slice("", 0)))
		return false;
	e = users_create(&u, w, why);
	auth_leave(r, slice("", 0), AUTH_UNKNOWN);
	if (e == ERR_TAKEN && why[0] != '\0')
		return fail_because(r, ERR_LOGIN_CLASH, why);
	return conclude(r, w->login, e);
}

bool
accounts_update(struct request *r, const struct user_wish *w)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];

	if (!users_details_fit(w, why))
		return fail_because(r, ERR_INVALID, why);
	connector_rights_adopt_all(r->server);
	projection_rights_adopt_all(r->server);
	return conclude(r, w->login, users_update(&u, w));
}

bool
accounts_reset_password(
    struct request *r, struct slice login, struct slice password)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];
	enum err e;

	if (!users_password_fits(password, why))
		return fail_because(r, ERR_INVALID, why);
	if (!auth_enter(r, slice("", 0)))
		return false;
	e = users_reset_password(&u, login, password);
	auth_leave(r, slice("", 0), AUTH_UNKNOWN);
	return conclude(r, login, e);
}

/*
 * Passwords can be guessed here too, so attempts are throttled like logins.
 * Only an administrator learns whether the account exists.
 */
bool
accounts_change_password(
    struct request *r, struct slice login, const struct users_passwords *p)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];
	enum auth_outcome checked = AUTH_UNKNOWN;
	enum err e;

	if (!users_password_fits(p->wanted, why))
		return fail_because(r, ERR_INVALID, why);
	if (!auth_enter(r, login))
		return false;
	e = users_change_password(&u, login, p);
	if (e == ERR_OK)
		checked = AUTH_PASSED;
	else if (e == ERR_DENIED || e == ERR_NO_STREAM)
		checked = AUTH_FAILED;
	auth_leave(r, login, checked);
	if (e == ERR_NO_STREAM && !identity_is_admin(r->who))
		e = ERR_DENIED;
	return conclude(r, login, e);
}
