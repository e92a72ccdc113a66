#include "config.h"

#include <strings.h>

#include "fcgi/auth/external_roles.h"
#include "fcgi/auth/projection_owner.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projections/rights.h"
#include "fcgi/service/role_conflict.h"
#include "lib/json/object.h"
#include "store/access/case_sensitivity.h"
#include "store/accounts/account.h"
#include "store/accounts/users.h"
#include "store/connectors/connector.h"
#include "store/connectors/settings.h"
#include "store/index/user/registry.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"

struct search {
	struct request *request; /* it fails at the first conflict */
	struct slice login;
	bool are_exact; /* access lists tell capitals apart */
};

static bool
lacks_account(const struct server *server, struct slice login)
{
	struct account *a = NULL;
	const enum err e = account_read(&a, server->store, login);

	account_free(&a);
	return e != ERR_OK;
}

static struct slice
role_at(const json_t *roles, size_t i)
{
	const char *role = json_string_value(json_array_get(roles, i));

	return slice_str(role != NULL ? role : "");
}

static bool
is_login(const struct search *s, struct slice role)
{
	return slice_eq(role, s->login) ||
	       (!s->are_exact && role.n == s->login.n &&
		   strncasecmp(role.p, s->login.p, role.n) == 0);
}

/* The roles are from a token or a proxy, and the first is the login. */
static void
check_work(const struct search *s, const char *kind, struct slice name,
    const json_t *roles)
{
	const struct server *server = s->request->server;
	const struct slice creator = role_at(roles, 0);
	size_t i = 1;

	while (i < json_array_size(roles) && !is_login(s, role_at(roles, i)))
		i++;
	if (i >= json_array_size(roles) || s->request->failure.err != ERR_OK)
		return;
	if (!external_roles_is_exempt(server, creator, role_at(roles, i)))
		fail_format(s->request, ERR_LOGIN_CLASH,
		    "The %s \"%.*s\" has a role of this name from a token or a "
		    "proxy, and would get the account's rights. Change its "
		    "rights, or put the account in the group of its own name.",
		    kind, (int)name.n, name.p);
}

/* A projection_each_f.  A transient one is screened as it runs. */
static void
check_projection(void *arg, struct slice name, const struct projection *p)
{
	if (!object_has_text(p->definition, "mode", "Transient") &&
	    !projection_flag(p->definition, "deleted") &&
	    projection_rights_are_external(p->definition))
		check_work(arg, "projection", name,
		    json_object_get(p->definition, "rights"));
}

/* A connector_each_f.  Its setting replaces its creator's roles. */
static enum err
check_connector(void *arg, struct connector *c)
{
	json_t *settings = json_object_get(c->definition,
	    object_flag(c->definition, "enabled") ? "active" : "settings");

	if (connector_exists(c) && *setting_text(settings, "rights") == '\0' &&
	    projection_owner_is_trusted(
		slice_str(object_text(c->definition, "owner"))))
		check_work(arg, "connector", slice_str(c->id),
		    json_object_get(c->definition, "rights"));
	return ERR_OK;
}

static enum err
check_indexes(const struct search *s, struct store *st)
{
	struct user_index_state state = {0};
	const enum err e = transaction_read(st, user_index_state_read, &state);
	size_t i;

	for (i = 0; e == ERR_OK && i < state.indexes->n; i++)
		if (state.indexes->all[i].has_external_roles)
			check_work(s, "index", state.indexes->all[i].name,
			    state.indexes->all[i].roles);
	user_indexes_release(&state.indexes);
	/* Accounts must not depend on a damaged index. */
	return e == ERR_CORRUPT ? ERR_OK : e;
}

/* A transaction_f. */
static enum err
read_case(struct txn *tx, void *are_exact)
{
	return case_sensitivity_get(tx, are_exact);
}

bool
role_conflict_check(struct request *r, const struct user_wish *w)
{
	struct store *st = r->server->store;
	struct search s = {.request = r, .login = w->login};
	enum err e;
	size_t i;

	for (i = 0; i < w->ngroups; i++)
		if (slice_eq(w->groups[i], w->login))
			return true;
	if (!lacks_account(r->server, w->login))
		return true;
	if ((e = transaction_read(st, read_case, &s.are_exact)) != ERR_OK ||
	    (e = projection_list(st, check_projection, &s)) != ERR_OK ||
	    (e = connector_list(
		 st, CONNECTOR_DEFINITIONS, check_connector, &s)) != ERR_OK ||
	    (e = check_indexes(&s, st)) != ERR_OK)
		return fail_with(r, e);
	return r->failure.err == ERR_OK;
}
