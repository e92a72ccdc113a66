#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/auth/projection_owner.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projections/owner.h"
#include "fcgi/service/projections/rights.h"
#include "lib/identity.h"
#include "store/access/projections.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"

/* Bytes: rill-projector sends the roles in a request's head, of 32 KiB. */
#define MAX_OWNER 30000

static bool
is_transient(const json_t *definition)
{
	return slice_is(projection_text(definition, "mode"), "Transient");
}

static bool
is_callers(const struct request *r, const json_t *definition)
{
	struct slice owner = projection_text(definition, "maker");
	bool is = false;

	return r->who != NULL &&
	       projection_owner_is_caller(r, owner, &is) == ERR_OK && is;
}

bool
projection_may_change(const struct request *r, const json_t *definition)
{
	if (!is_transient(definition))
		return identity_is_operator(r->who);
	return identity_is_admin(r->who) || is_callers(r, definition);
}

bool
projection_may_see(const struct request *r, const json_t *definition)
{
	return !is_transient(definition) ||
	       projection_may_change(r, definition);
}

struct reader {
	const struct identity *who;
	char *definition;
};

/* A transaction_f. */
static enum err
check_sources(struct txn *tx, void *arg)
{
	const struct reader *reader = arg;

	return projection_access_check(
	    tx, reader->who, slice_str(reader->definition));
}

enum err
projection_check_reader(const struct request *r, const json_t *definition)
{
	struct reader reader = {.who = r->who};
	enum err e;

	if (identity_is_admin(r->who) ||
	    projection_rights_cover_state(r, definition))
		return ERR_OK;
	if ((reader.definition = json_dumps(definition, JSON_COMPACT)) == NULL)
		return ERR_NO_MEMORY;
	e = transaction_read(r->server->store, check_sources, &reader);
	free(reader.definition);
	return e;
}

enum err
projection_take_over(const struct request *r, json_t *definition)
{
	const enum err e = projection_check_reader(r, definition);

	return e != ERR_OK || projection_rights_are_held(r, definition)
		   ? e
		   : projection_set_owner(r, definition);
}

/* What is in a buf, which is freed. */
static json_t *
make_string(struct buf *text)
{
	json_t *made = buf_failed(text) ? NULL : json_stringn(text->p, text->n);

	buf_fini(text);
	return made;
}

json_t *
projection_caller(const struct request *r)
{
	struct buf text = {0};

	projection_owner_print(&text, r);
	return make_string(&text);
}

/*
 * Whether an older node passes a role on as it is: one that it would change
 * could become another's.
 */
static bool
is_plain(struct slice role)
{
	size_t i;

	for (i = 0; i < role.n; i++)
		if (role.p[i] < ' ' || role.p[i] > '~' || role.p[i] == ',' ||
		    role.p[i] == ';')
			return false;
	return role.n > 0 && role.p[0] != ' ' && role.p[role.n - 1] != ' ';
}

/* Without the groups that are not plain it reads less there. */
static json_t *
print_for_older_nodes(const struct request *r)
{
	struct slice role = identity_login(r->who);
	struct buf text = {0};
	size_t i;

	if (!is_plain(role))
		return json_null();
	buf_add_slice(&text, role);
	buf_add_char(&text, ';');
	for (i = 1; identity_role(r->who, i, &role); i++) {
		if (!is_plain(role))
			continue;
		buf_add_char(&text, i == 1 ? ' ' : ',');
		buf_add_slice(&text, role);
	}
	return make_string(&text);
}

enum err
projection_set_owner(const struct request *r, json_t *definition)
{
	struct slice login = identity_login(r->who);

	json_object_set_new(definition, "maker", projection_caller(r));
	if (projection_text(definition, "maker").n > MAX_OWNER &&
	    (is_transient(definition) || !identity_is_admin(r->who)))
		return ERR_TOO_LARGE;
	json_object_set_new(
	    definition, "login", json_stringn(login.p, login.n));
	json_object_set_new(definition, "runAs", print_for_older_nodes(r));
	return projection_rights_grant(r, definition);
}

/* Whether it names nobody, or an account that can no longer act. */
static bool
is_ownerless(const struct request *r, const json_t *definition)
{
	struct slice text = projection_text(definition, "maker");
	struct projection_owner m = {.who = NULL};
	bool is = text.n == 0 ||
		  projection_owner_find(&m, r->server, text) == ERR_NO_STREAM;

	identity_free(&m.who);
	return is;
}

enum err
projection_renew_owner(
    const struct request *r, json_t *definition, bool may_adopt)
{
	const bool needs_owner =
	    is_transient(definition) ||
	    json_object_get(definition, PROJECTION_RIGHTS) == NULL;

	if ((is_transient(definition) && is_callers(r, definition)) ||
	    (may_adopt && needs_owner && identity_is_admin(r->who) &&
		is_ownerless(r, definition)))
		return projection_set_owner(r, definition);
	return ERR_OK;
}
