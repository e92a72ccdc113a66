/*
 * users - Users: gRPC clients make accounts, change them and look at
 * them.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/accounts.h"
#include "protocol/users.pb-c.h"
#include "store/base/identity.h"
#include "store/events/message.h"

#define MOST_BYTES 131072 /* of a message */

/* How clients know what comes of a call; others are as everywhere. */
static const struct {
	enum err err;
	enum grpc_status status;
	const char *exception, *why;
} refusals[] = {
    {ERR_NO_STREAM, GRPC_NOT_FOUND, "user-not-found",
	"There is no such account."},
    {ERR_TAKEN, GRPC_PRECONDITION, "user-conflict",
	"The account already exists with a different password."},
    {ERR_DENIED, GRPC_DENIED, "access-denied",
	"Only members of $admins can manage accounts; other users can view "
	"their own account and change a password that they know."},
};

static void
answer_outcome(struct request *r, struct slice login, enum err e)
{
	const size_t n = sizeof(refusals) / sizeof(refusals[0]);
	size_t i = 0;

	if (e == ERR_OK) {
		message_add_nothing(&r->reply.body);
		return;
	}
	while (i < n && refusals[i].err != e)
		i++;
	if (i < n) {
		reply_refuse(&r->reply, 400, refusals[i].why);
		grpc_refuse_as(
		    &r->reply, refusals[i].status, refusals[i].exception);
	} else {
		reply_error(&r->reply, e);
	}
	grpc_trailer(&r->reply, "login-name", login);
}

/*
 * Read a message that may have a password.  There is room for it, and for the
 * byte that call_read_only() looks for behind it: no copy of it stays where it
 * would have been moved from.
 */
static void *
read_secret(struct request *r, const ProtobufCMessageDescriptor *kind)
{
	buf_reset(&r->body);
	if (buf_reserve(&r->body, MOST_BYTES + 1))
		return call_message(r, kind, MOST_BYTES);
	reply_error(&r->reply, ERR_NO_MEMORY);
	return NULL;
}

static bool
check_options(struct request *r, const void *options)
{
	return options != NULL ||
	       reply_refuse_why(&r->reply, 400, "Bad Request",
		   "The request does not name an account.");
}

static void
wipe_body(struct request *r)
{
	if (r->body.n > 0)
		explicit_bzero(r->body.p, r->body.n);
}

static void
wipe_text(ProtobufCBinaryData d)
{
	if (d.len > 0)
		explicit_bzero(d.data, d.len);
}

/* False: the call was not tried, and the reply says why. */
typedef bool account_call_f(
    struct request *, const Pb__AccountOptions *, enum err *outcome);

/* Who lacks the right learns nothing of what is wrong with the call. */
static void
run_call(struct request *r, account_call_f *run)
{
	const Pb__AccountRequest *m =
	    read_secret(r, &pb__account_request__descriptor);
	enum err e = ERR_DENIED;

	if (m != NULL && check_options(r, m->options)) {
		if (!identity_is_admin(r->who) || run(r, m->options, &e))
			answer_outcome(r, message_text(m->options->login), e);
		wipe_text(m->options->password);
	}
	wipe_body(r);
}

/* What a call leaves out is empty. */
static struct slice
text_or_empty(ProtobufCBinaryData d)
{
	return d.len == 0 ? slice("", 0) : message_text(d);
}

/* False: the reply says what is wrong.  The groups are written to room. */
static bool
read_wish(struct request *r, const Pb__AccountOptions *o, struct user_wish *w,
    struct slice room[USERS_MAX_GROUPS])
{
	size_t i;

	if (o->n_groups > USERS_MAX_GROUPS)
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "An account can belong to at most 256 groups.");
	for (i = 0; i < o->n_groups; i++)
		room[i] = message_text(o->groups[i]);
	*w = (struct user_wish){.login = text_or_empty(o->login),
	    .full_name = text_or_empty(o->full_name),
	    .groups = room,
	    .ngroups = o->n_groups,
	    .password = text_or_empty(o->password)};
	return true;
}

static bool
run_create(struct request *r, const Pb__AccountOptions *o, enum err *outcome)
{
	struct slice groups[USERS_MAX_GROUPS];
	struct user_wish w;

	return read_wish(r, o, &w, groups) && accounts_create(r, &w, outcome);
}

static bool
run_update(struct request *r, const Pb__AccountOptions *o, enum err *outcome)
{
	struct slice groups[USERS_MAX_GROUPS];
	struct user_wish w;

	return read_wish(r, o, &w, groups) && accounts_update(r, &w, outcome);
}

static bool
run_reset(struct request *r, const Pb__AccountOptions *o, enum err *outcome)
{
	return accounts_reset_password(
	    r, text_or_empty(o->login), text_or_empty(o->password), outcome);
}

static void
create_account(struct request *r)
{
	run_call(r, run_create);
}

static void
update_account(struct request *r)
{
	run_call(r, run_update);
}

static void
reset_password(struct request *r)
{
	run_call(r, run_reset);
}

static void
run_command(struct request *r, accounts_command_f *f)
{
	const Pb__AccountRequest *m =
	    call_message(r, &pb__account_request__descriptor, MOST_BYTES);
	struct slice login;

	if (m == NULL || !check_options(r, m->options))
		return;
	login = text_or_empty(m->options->login);
	answer_outcome(r, login, accounts_command(r, login, f));
}

static void
delete_account(struct request *r)
{
	run_command(r, users_delete);
}

static void
enable_account(struct request *r)
{
	run_command(r, users_enable);
}

static void
disable_account(struct request *r)
{
	run_command(r, users_disable);
}

static void
change_password(struct request *r)
{
	const Pb__PasswordRequest *m =
	    read_secret(r, &pb__password_request__descriptor);
	struct users_passwords p;
	struct slice login;
	enum err e;

	if (m != NULL && check_options(r, m->options)) {
		login = text_or_empty(m->options->login);
		p = (struct users_passwords){text_or_empty(m->options->current),
		    text_or_empty(m->options->wanted)};
		if (accounts_change_password(r, login, &p, &e))
			answer_outcome(r, login, e);
		wipe_text(m->options->current);
		wipe_text(m->options->wanted);
	}
	wipe_body(r);
}

/* An account_each_f. */
static void
add_account(void *arg, const struct account *a)
{
	Pb__AccountResponse m = PB__ACCOUNT_RESPONSE__INIT;
	Pb__Account d = PB__ACCOUNT__INIT;
	Pb__AccountTime time = PB__ACCOUNT_TIME__INIT;
	ProtobufCBinaryData groups[USERS_MAX_GROUPS];
	struct buf *body = arg;

	d.login = message_bytes(a->login);
	d.full_name = message_bytes(a->full_name);
	while (d.n_groups < a->ngroups && d.n_groups < USERS_MAX_GROUPS) {
		groups[d.n_groups] = message_bytes(a->groups[d.n_groups]);
		d.n_groups++;
	}
	d.groups = groups;
	time.ticks = a->mark.updated;
	d.updated = &time;
	d.is_disabled = a->is_disabled;
	m.account = &d;
	message_add(body, &m.base);
}

/* One account, or all if the call names none. */
static void
tell_details(struct request *r)
{
	const Pb__AccountRequest *m =
	    call_message(r, &pb__account_request__descriptor, MOST_BYTES);
	struct slice login = slice("", 0);
	struct account *a = NULL;
	enum err e;

	if (m == NULL)
		return;
	if (m->options != NULL)
		login = text_or_empty(m->options->login);
	if (login.n == 0) {
		e = accounts_list(r, add_account, &r->reply.body);
	} else if ((e = accounts_read(r, login, &a)) == ERR_OK) {
		add_account(&r->reply.body, a);
		account_free(&a);
	}
	if (e != ERR_OK)
		answer_outcome(r, login, e);
}

#define USERS "/event_store.client.users.Users/"

const struct resource h_grpc_users_resources[] = {
    {USERS "Create", WRITE_CALL(RESOURCE_WAITS, create_account)},
    {USERS "Update", WRITE_CALL(RESOURCE_WAITS, update_account)},
    {USERS "Delete", WRITE_CALL(RESOURCE_WAITS, delete_account)},
    {USERS "Enable", WRITE_CALL(RESOURCE_WAITS, enable_account)},
    {USERS "Disable", WRITE_CALL(RESOURCE_WAITS, disable_account)},
    {USERS "Details", CALL(RESOURCE_READS, tell_details)},
    {USERS "ChangePassword", WRITE_CALL(RESOURCE_WAITS, change_password)},
    {USERS "ResetPassword", WRITE_CALL(RESOURCE_WAITS, reset_password)},
    {.path = NULL},
};
