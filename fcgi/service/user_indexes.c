#include "config.h"

#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/user_indexes.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/accounts/own_event.h"
#include "store/audit/record.h"
#include "store/process/ipc/sidecar.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

#define MAX_EVENTS 3   /* of a command, in each stream */
#define MAX_TRIES  100 /* while other commands get in first */

struct execution {
	struct request *request;
	const struct index_command *command;
	struct user_index wanted; /* to create */
	bool is_checked;          /* its functions */
	json_t *roles;            /* that it is to have; NULL: $admins */
	bool are_external;        /* a token or a proxy gave them */
	char *stream;             /* its own */
	const struct user_index *created; /* for USER_INDEX_CREATED */
	struct user_index_state state;
	const char *types[MAX_EVENTS];
	size_t n;
};

bool
user_indexes_check_manager(struct request *r)
{
	return identity_is_operator(r->who) ||
	       fail_because(r, ERR_DENIED,
		   "Only members of $admins and $ops can manage indexes.");
}

static bool
read_state(struct request *r, struct user_index_state *s)
{
	const enum err e =
	    transaction_read(r->server->store, user_index_state_read, s);

	return e == ERR_OK || fail_with(r, e);
}

bool
user_indexes_report(struct request *r, struct index_report *report)
{
	enum err e;

	report->who = r->who;
	e = transaction_read(r->server->store, index_report_read, report);
	return e == ERR_OK || fail_with(r, e);
}

bool
user_indexes_list(struct request *r, struct user_index_state *s)
{
	return r->who != NULL
		   ? read_state(r, s)
		   : fail_because(r, ERR_DENIED, "Sign in to see the indexes.");
}

/* KurrentDB's clients compare these messages. */
static bool
refuse_name(struct request *r, enum err e, struct slice name)
{
	r->failure.stream = name = json_utf8_prefix(name, USER_INDEX_MAX_NAME);
	return fail_format(r, e, "Index '%.*s' %s", (int)name.n, name.p,
	    e == ERR_NO_INDEX ? "does not exist" : "already exists");
}

const struct user_index *
user_indexes_require(
    struct request *r, const struct user_indexes *all, struct slice name)
{
	const struct user_index *x = user_indexes_find(all, name);

	if (x == NULL)
		refuse_name(r, ERR_NO_INDEX, name);
	return x;
}

static bool
check_functions(struct request *r, const struct user_index *x)
{
	json_t *response = NULL;
	const enum err e =
	    sidecar_ask(r->server->conf->data, DATA_PROJECTOR_SOCKET,
		json_pack("{sO}", "index", x->definition), &response);

	if (e == ERR_NO_STREAM)
		fail_because(r, ERR_NO_PROJECTOR,
		    "These functions are not among the forms that Rill "
		    "compiles, so they need rill-projector, which does not run "
		    "on this node.");
	else if (!object_has_text(response, "fault", ""))
		fail_because(r, ERR_INVALID, object_text(response, "fault"));
	else if (!object_flag(response, "isValid"))
		fail_because(r, ERR_UNAVAILABLE,
		    "rill-projector must check these functions, and does not "
		    "answer; try again in a moment.");
	json_decref(response);
	return r->failure.err == ERR_OK;
}

/* Somebody else may repeat a creation that names no rights. */
static bool
repeats_rights(const struct execution *x, const struct user_index *found)
{
	return user_index_member(x->command->definition, "rights") == NULL ||
	       found->roles == x->roles || json_equal(found->roles, x->roles);
}

/* A member with 0.5 would ignore the rights, and read everything. */
static bool
check_release(const struct execution *x)
{
	return x->roles == NULL
		   ? members_check_release(
			 x->request, RELEASE_0_5, "create an index")
		   : members_check_release(x->request, RELEASE_0_6,
			 "give an index other rights than $admins");
}

static bool
plan_creation(struct execution *x, const struct user_index *found)
{
	const bool starts =
	    !json_is_false(user_index_member(x->command->definition, "start"));

	if (found != NULL)
		return (found->is_started == starts &&
			   repeats_rights(x, found) &&
			   json_equal(
			       found->definition, x->wanted.definition)) ||
		       refuse_name(
			   x->request, ERR_INDEX_EXISTS, x->command->name);
	if (!check_release(x))
		return false;
	if (x->state.indexes->n == USER_INDEXES_MAX)
		return fail_format(x->request, ERR_INVALID,
		    "A store can have up to %d user-defined indexes.",
		    USER_INDEXES_MAX);
	x->wanted.is_restricted =
	    !x->wanted.is_compiled && !identity_is_admin(x->request->who);
	x->created = &x->wanted;
	x->types[x->n++] = USER_INDEX_CREATED;
	if (starts)
		x->types[x->n++] = USER_INDEX_STARTED;
	x->is_checked = x->is_checked || x->wanted.is_compiled ||
			check_functions(x->request, &x->wanted);
	return x->is_checked;
}

/*
 * The same rights again accept the loss of one, since the new index never had
 * it.  So this is a change in any case.
 */
static bool
plan_replacement(struct execution *x, const struct user_index *found)
{
	x->created = found;
	x->types[x->n++] = USER_INDEX_DELETED;
	x->types[x->n++] = USER_INDEX_CREATED;
	if (found->is_started)
		x->types[x->n++] = USER_INDEX_STARTED;
	return check_release(x);
}

static bool
has_existed(const struct execution *x)
{
	struct buf unused = {0};
	const enum err e = own_event_read(
	    x->request->server->store, slice_str(x->stream), &unused, NULL);

	buf_fini(&unused);
	return e == ERR_OK;
}

static bool
plan_events(struct execution *x)
{
	const struct index_command *c = x->command;
	const struct user_index *found =
	    user_indexes_find(x->state.indexes, c->name);

	x->n = 0;
	if (c->verb == INDEX_CREATE)
		return plan_creation(x, found);
	if (found == NULL)
		return (c->verb == INDEX_DELETE && has_existed(x)) ||
		       refuse_name(x->request, ERR_NO_INDEX, c->name);
	if (c->verb == INDEX_SET_RIGHTS)
		return plan_replacement(x, found);
	if (found->is_started != (c->verb == INDEX_START))
		x->types[x->n++] =
		    found->is_started ? USER_INDEX_STOPPED : USER_INDEX_STARTED;
	if (c->verb == INDEX_DELETE)
		x->types[x->n++] = USER_INDEX_DELETED;
	return true;
}

static enum err
make_event(const struct execution *x, const char *type, struct new_event *made)
{
	char now[CLOCK_TEXT_SIZE];
	json_t *data;
	enum err e;

	clock_print(now, clock_now_ticks());
	data = json_pack("{ss% ss}", "name", x->command->name.p,
	    x->command->name.n, "timestamp", now);
	if (strcmp(type, USER_INDEX_CREATED) == 0) {
		json_object_update_new(
		    data, json_deep_copy(x->created->definition));
		if (x->created->is_restricted)
			json_object_set_new(data, "restricted", json_true());
		if (x->roles != NULL)
			json_object_set(data, "rights", x->roles);
		if (x->roles != NULL && x->are_external)
			json_object_set_new(data, "externalRoles", json_true());
	}
	e = own_event_encode(made, type, data);
	json_decref(data);
	return e;
}

/* NULL: the command sets none. */
static json_t *
describe_rights(const struct execution *x)
{
	if (x->created == NULL)
		return NULL;
	return x->roles != NULL ? json_incref(x->roles)
				: json_pack("[s]", IDENTITY_ADMINS);
}

static enum err
write_events(const struct execution *x)
{
	static const char *const actions[] = {[INDEX_CREATE] = "IndexCreated",
	    [INDEX_START] = "IndexStarted",
	    [INDEX_STOP] = "IndexStopped",
	    [INDEX_DELETE] = "IndexDeleted",
	    [INDEX_SET_RIGHTS] = "IndexRightsChanged"};
	struct new_event events[2 * MAX_EVENTS] = {0};
	struct append all = {.stream = slice_str(NAME_OF_ALL_INDEXES),
	    .expected = x->state.indexes->version,
	    .who = identity_server(),
	    .events = events + x->n,
	    .n = x->n};
	struct append own = {.stream = slice_str(x->stream),
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = events,
	    .n = x->n,
	    .next = &all};
	enum err e = ERR_OK;
	char *record = NULL;
	size_t i;

	own.audit = audit_prepare(&record, actions[x->command->verb],
	    identity_login(x->request->who),
	    json_pack("{so so*}", "index", audit_text(x->command->name),
		"rights", describe_rights(x)));
	for (i = 0; i < 2 * x->n && e == ERR_OK; i++)
		e = make_event(x, x->types[i % x->n], &events[i]);
	if (e == ERR_OK)
		e = submit_change(x->request->server->store,
		    &(struct change){.appends = &own});
	while (i > 0)
		new_event_fini(&events[--i]);
	free(record);
	return e;
}

static bool
run_execution(struct execution *x)
{
	enum err e = ERR_WRONG_VERSION;
	int tries;

	for (tries = 0; tries < MAX_TRIES && e == ERR_WRONG_VERSION; tries++) {
		if ((e = submit_catch_up(x->request->server->store)) != ERR_OK)
			break;
		if (!read_state(x->request, &x->state) || !plan_events(x))
			return false;
		e = x->n > 0 ? write_events(x) : ERR_OK;
	}
	return e == ERR_OK ||
	       fail_with(x->request, e == ERR_WRONG_VERSION ? ERR_BUSY : e);
}

/* The name comes first, so that one in the document does not count. */
static const char *
read_definition(struct user_index *x, const struct index_command *c)
{
	const json_t *start = user_index_member(c->definition, "start");
	json_t *named = json_pack("{ss%}", "name", c->name.p, c->name.n);
	const char *why;

	json_object_update_missing(named, c->definition);
	why = user_index_init(x, named);
	json_decref(named);
	if (why == NULL)
		why = user_index_check_literals(x);
	return start == NULL || json_is_boolean(start)
		   ? why
		   : "\"start\" must be true or false.";
}

/* An array of roles, or a list as a connector's setting has it. */
static json_t *
parse_roles(const json_t *given, const char **why)
{
	struct buf list = {0};
	json_t *roles = NULL;
	const json_t *role;
	size_t i;

	*why = "\"rights\" must be a list of roles, such as [\"sales\"].";
	if (json_is_string(given))
		return own_rights_parse(json_string_value(given), why);
	json_array_foreach(given, i, role) {
		if (json_is_string(role))
			buf_add_str(&list, json_string_value(role));
		buf_add_char(
		    &list, i + 1 < json_array_size(given) ? ',' : '\0');
	}
	if (list.n > 0 && !buf_failed(&list))
		roles = own_rights_parse(list.p, why);
	buf_fini(&list);
	if (json_array_size(roles) <= json_array_size(given))
		return roles;
	*why = "A role that is set by name cannot have a comma.";
	json_decref(roles);
	return NULL;
}

static bool
choose_roles(struct execution *x)
{
	const json_t *given =
	    user_index_member(x->command->definition, "rights");
	struct request *r = x->request;
	struct own_rights rights;
	const char *why;

	if (given == NULL && x->command->verb == INDEX_CREATE)
		x->roles = own_rights_roles_of(r->who);
	else if (!identity_is_admin(r->who))
		return fail_because(r, ERR_DENIED,
		    "Only members of $admins can set the rights of an index.");
	else if ((x->roles = parse_roles(given, &why)) == NULL)
		return fail_because(r, ERR_INVALID, why);
	x->are_external =
	    given == NULL && r->account.number == EVENT_NUMBER_NONE;
	if (own_rights_init(&rights, x->roles, 0) != ERR_OK)
		return fail_because(
		    r, ERR_INVALID, "An index cannot have so many roles.");
	if (identity_is_admin(rights.who)) {
		json_decref(x->roles);
		x->roles = NULL;
	}
	own_rights_fini(&rights);
	return true;
}

bool
user_indexes_execute(struct request *r, const struct index_command *c)
{
	struct execution x = {.request = r, .command = c};
	const char *why = user_index_check_name(c->name);

	if (why == NULL && c->verb == INDEX_CREATE)
		why = read_definition(&x.wanted, c);
	if (why != NULL) {
		fail_because(r, ERR_INVALID, why);
	} else if ((c->verb != INDEX_CREATE && c->verb != INDEX_SET_RIGHTS) ||
		   choose_roles(&x)) {
		x.stream = xasprintf(
		    NAME_OF_USER_INDEXES "%.*s", (int)c->name.n, c->name.p);
		run_execution(&x);
	}
	json_decref(x.roles);
	free(x.stream);
	user_indexes_release(&x.state.indexes);
	user_index_fini(&x.wanted);
	return r->failure.err == ERR_OK;
}
