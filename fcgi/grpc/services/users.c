/*
 * users - Users: creating, changing and listing accounts.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/accounts.h"
#include "protocol/users.pb-c.h"
#include "store/events/protobuf.h"

#define MAX_BYTES 131072 /* of a message */

static void
reply_done(struct request *r, bool is_done)
{
	if (is_done)
		protobuf_add_empty(&r->reply.body);
}

/*
 * Read a message that may contain a password.  The buffer gets its full size
 * first, with the extra byte that call_read_only() probes for, so that no
 * reallocation leaves a copy behind.
 */
static void *
read_secret(struct request *r, const ProtobufCMessageDescriptor *kind)
{
	buf_reset(&r->body);
	if (buf_reserve(&r->body, MAX_BYTES + 1))
		return call_message(r, kind, MAX_BYTES);
	fail_with(r, ERR_NO_MEMORY);
	return NULL;
}

/* A field that the call leaves out counts as empty, not as absent. */
static struct slice
text_or_empty(ProtobufCBinaryData d)
{
	return d.len == 0 ? slice("", 0) : protobuf_text(d);
}

static bool
check_options(struct request *r, const void *options)
{
	return options != NULL || fail_because(r, ERR_INVALID,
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

/* False: the request has failed. */
typedef bool account_call_f(struct request *, const Pb__AccountOptions *);

/* The right is checked first, so that other users learn nothing from errors. */
static void
run_call(struct request *r, account_call_f *run)
{
	const Pb__AccountRequest *m =
	    read_secret(r, &pb__account_request__descriptor);

	if (m != NULL && check_options(r, m->options)) {
		reply_done(r,
		    accounts_check_admin(r, text_or_empty(m->options->login)) &&
			run(r, m->options));
		wipe_text(m->options->password);
	}
	wipe_body(r);
}

/* The account's groups are written to scratch. */
static bool
read_account(struct request *r, const Pb__AccountOptions *o,
    struct user_wish *w, struct slice scratch[USERS_MAX_GROUPS])
{
	size_t i;

	if (o->n_groups > USERS_MAX_GROUPS)
		return fail_because(r, ERR_INVALID,
		    "An account can belong to at most 256 groups.");
	for (i = 0; i < o->n_groups; i++)
		scratch[i] = protobuf_text(o->groups[i]);
	*w = (struct user_wish){.login = text_or_empty(o->login),
	    .full_name = text_or_empty(o->full_name),
	    .groups = scratch,
	    .ngroups = o->n_groups,
	    .password = text_or_empty(o->password)};
	return true;
}

static bool
run_create(struct request *r, const Pb__AccountOptions *o)
{
	struct slice groups[USERS_MAX_GROUPS];
	struct user_wish w;

	return read_account(r, o, &w, groups) && accounts_create(r, &w);
}

static bool
run_update(struct request *r, const Pb__AccountOptions *o)
{
	struct slice groups[USERS_MAX_GROUPS];
	struct user_wish w;

	return read_account(r, o, &w, groups) && accounts_update(r, &w);
}

static bool
run_reset(struct request *r, const Pb__AccountOptions *o)
{
	return accounts_reset_password(
	    r, text_or_empty(o->login), text_or_empty(o->password));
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
	    call_message(r, &pb__account_request__descriptor, MAX_BYTES);
	struct slice login;

	if (m == NULL || !check_options(r, m->options))
		return;
	login = text_or_empty(m->options->login);
	reply_done(r, accounts_command(r, login, f));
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

	if (m != NULL && check_options(r, m->options)) {
		login = text_or_empty(m->options->login);
		p = (struct users_passwords){text_or_empty(m->options->current),
		    text_or_empty(m->options->wanted)};
		reply_done(r, accounts_change_password(r, login, &p));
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

	d.login = protobuf_bytes(a->login);
	d.full_name = protobuf_bytes(a->full_name);
	while (d.n_groups < a->ngroups && d.n_groups < USERS_MAX_GROUPS) {
		groups[d.n_groups] = protobuf_bytes(a->groups[d.n_groups]);
		d.n_groups++;
	}
	d.groups = groups;
	time.ticks = a->mark.updated;
	d.updated = &time;
	d.is_disabled = a->is_disabled;
	m.account = &d;
	protobuf_add(body, &m.base);
}

/* One account, or all if the call names none. */
static void
get_details(struct request *r)
{
	const Pb__AccountRequest *m =
	    call_message(r, &pb__account_request__descriptor, MAX_BYTES);
	struct slice login = slice("", 0);
	struct account *a = NULL;

	if (m == NULL)
		return;
	if (m->options != NULL)
		login = text_or_empty(m->options->login);
	if (login.n == 0) {
		accounts_list(r, add_account, &r->reply.body);
	} else if (accounts_read(r, login, &a)) {
		add_account(&r->reply.body, a);
		account_free(&a);
	}
}

#define USERS "/event_store.client.users.Users/"

const struct grpc_method grpc_users_methods[] = {
    {USERS "Create", CALLERS_ACCOUNTS, create_account, HANDLER_WAITS, true},
    {USERS "Update", CALLERS_ACCOUNTS, update_account, HANDLER_WAITS, true},
    {USERS "Delete", CALLERS_ACCOUNTS, delete_account, HANDLER_WAITS, true},
    {USERS "Enable", CALLERS_ACCOUNTS, enable_account, HANDLER_WAITS, true},
    {USERS "Disable", CALLERS_ACCOUNTS, disable_account, HANDLER_WAITS, true},
    {USERS "Details", CALLERS_ACCOUNTS, get_details, HANDLER_READS, false},
    {USERS "ChangePassword", CALLERS_ACCOUNTS, change_password, HANDLER_WAITS,
	true},
    {USERS "ResetPassword", CALLERS_ACCOUNTS, reset_password, HANDLER_WAITS,
	true},
    {.path = NULL},
};
