#include "config.h"

#include "fcgi/auth/auth.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/accounts.h"
#include "store/base/conf.h"
#include "store/base/identity.h"

static struct users
users_of(struct request *r)
{
	return (struct users){r->server->store, r->server->conf->password_cost};
}

enum err
accounts_list(struct request *r, account_each_f *each, void *arg)
{
	return identity_is_admin(r->who)
		   ? account_list(r->server->store, each, arg)
		   : ERR_DENIED;
}

enum err
accounts_read(struct request *r, struct slice login, struct account **a)
{
	return identity_is_admin(r->who) ||
		       slice_eq(identity_login(r->who), login)
		   ? account_read(a, r->server->store, login)
		   : ERR_DENIED;
}

enum err
accounts_command(struct request *r, struct slice login, accounts_command_f *f)
{
	struct users u = users_of(r);

	return identity_is_admin(r->who) ? f(&u, login) : ERR_DENIED;
}

static bool
refuse_wish(struct request *r, const char *why)
{
	return reply_refuse_why(&r->reply, 400, "Bad Request", why);
}

bool
accounts_create(struct request *r, const struct user_wish *w, enum err *outcome)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];

	if (!users_login_fits(w->login, why) || !users_details_fit(w, why) ||
	    !users_password_fits(w->password, why))
		return refuse_wish(r, why);
	if (!auth_enter(r, slice("", 0)))
		return false;
	*outcome = users_create(&u, w, why);
	auth_leave(r, slice("", 0), AUTH_UNKNOWN);
	return *outcome != ERR_TAKEN || why[0] == '\0' ||
	       reply_refuse_why(&r->reply, 409, "Conflict", why);
}

bool
accounts_update(struct request *r, const struct user_wish *w, enum err *outcome)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];

	if (!users_details_fit(w, why))
		return refuse_wish(r, why);
	*outcome = users_update(&u, w);
	return true;
}

bool
accounts_reset_password(struct request *r, struct slice login,
    struct slice password, enum err *outcome)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];

	if (!users_password_fits(password, why))
		return refuse_wish(r, why);
	if (!auth_enter(r, slice("", 0)))
		return false;
	*outcome = users_reset_password(&u, login, password);
	auth_leave(r, slice("", 0), AUTH_UNKNOWN);
	return true;
}

/*
 * This is checked as a login is: here, too, passwords can be guessed.  Only an
 * administrator learns whether there is such an account.
 */
bool
accounts_change_password(struct request *r, struct slice login,
    const struct users_passwords *p, enum err *outcome)
{
	struct users u = users_of(r);
	char why[USERS_WHY_SIZE];
	enum auth_outcome checked = AUTH_UNKNOWN;
	enum err e;

	if (!users_password_fits(p->wanted, why))
		return refuse_wish(r, why);
	if (!auth_enter(r, login))
		return false;
	e = users_change_password(&u, login, p);
	if (e == ERR_OK)
		checked = AUTH_PASSED;
	else if (e == ERR_DENIED || e == ERR_NO_STREAM)
		checked = AUTH_FAILED;
	auth_leave(r, login, checked);
	*outcome =
	    e == ERR_NO_STREAM && !identity_is_admin(r->who) ? ERR_DENIED : e;
	return true;
}
