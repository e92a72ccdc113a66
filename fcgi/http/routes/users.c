/*
 * users - /users/: accounts.
 */
#include "config.h"

#include "fcgi/auth/auth.h"
#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/formats/user_body.h"
#include "fcgi/http/formats/xml/out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/accounts.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/accounts/account.h"
#include "store/accounts/users.h"

/*
 * The results that Event Store answers with a document, and its words for them.
 */
static const char *const outcomes[ERR_COUNT] = {
    [ERR_OK] = "Success",
    [ERR_NO_ACCOUNT] = "NotFound",
    [ERR_ACCOUNT_EXISTS] = "Conflict",
    [ERR_DENIED] = "Unauthorized",
    [ERR_CORRUPT] = "Error",
};

/* The reference's documents. */
static const struct kind {
	const char *root; /* in XML */
	int64_t id;       /* a counter of the reference; clients ignore it */
} update = {"UpdateResult", 50}, details = {"UserDetailsResult", 51},
  all = {"AllUserDetailsResult", 52}, current = {"UserDetailsResult", 53};

/* One that is printed into the reply, with its members in their order. */
struct document {
	struct request *request;
	struct json_out out;
};

static struct document
begin_document(struct request *r)
{
	struct document d = {r, http_json_body(r)};

	if (r->http->wanted.type == MEDIA_TEXT_XML)
		d.out.has_nulls = false;
	json_out_open(&d.out, '{');
	return d;
}

static void
end_document(struct document *d, const struct kind *kind, const char *error)
{
	struct request *r = d->request;

	json_out_bool_member(
	    &d->out, "success", slice_is(slice_str(error), "Success"));
	json_out_string_member(&d->out, "error", slice_str(error));
	json_out_int_member(&d->out, "msgTypeId", kind->id);
	json_out_close(&d->out, '}');
	r->http->content_type = media_content_type(r->http->wanted);
	if (r->http->wanted.type == MEDIA_TEXT_XML)
		xml_out_replace(&r->reply.body, kind->root);
}

/* Print the request's success or failure, if there is a document for it. */
static void
answer_outcome(struct request *r, const struct kind *kind, struct slice login)
{
	enum err e = r->failure.err;
	struct document d;

	if (outcomes[e] == NULL)
		return;
	if (e != ERR_OK)
		http_report_status(r);
	d = begin_document(r);
	if (login.p != NULL)
		json_out_string_member(&d.out, "loginName", login);
	else
		json_out_absent_member(
		    &d.out, kind == &update ? "loginName" : "data");
	end_document(&d, kind, outcomes[e]);
}

/* The address of an account, or of what can be done with it. */
static void
add_url(struct buf *b, const struct request *r, struct slice login,
    const char *path)
{
	buf_add_slice(b, buf_slice(&r->base));
	buf_add_str(b, "/users/");
	uri_escape(b, login);
	buf_add_str(b, path);
}

static void
add_links(struct document *d, const struct account *a)
{
	const struct {
		const char *path, *relation;
	} links[] = {{"/command/reset-password", "reset-password"},
	    {"/command/change-password", "change-password"}, {"", "edit"},
	    {"", "delete"},
	    {a->is_disabled ? "/command/enable" : "/command/disable",
		a->is_disabled ? "enable" : "disable"}};
	struct buf url = {0};
	size_t i;

	json_out_open_member(&d->out, "links", '[');
	for (i = 0; i < ARRAY_SIZE(links); i++) {
		buf_reset(&url);
		add_url(&url, d->request, a->login, links[i].path);
		json_out_open_item(&d->out, '{');
		json_out_string_member(&d->out, "href", buf_slice(&url));
		json_out_string_member(
		    &d->out, "rel", slice_str(links[i].relation));
		json_out_close(&d->out, '}');
	}
	json_out_close(&d->out, ']');
	buf_fini_part(&url, d->out.buf);
}

static void
add_names(struct document *d, const struct account *a)
{
	size_t i;

	json_out_open(&d->out, '{');
	json_out_string_member(&d->out, "loginName", a->login);
	if (a->full_name.p != NULL)
		json_out_string_member(&d->out, "fullName", a->full_name);
	else
		json_out_absent_member(&d->out, "fullName");
	if (a->groups == NULL) {
		json_out_absent_member(&d->out, "groups");
		return;
	}
	json_out_open_member(&d->out, "groups", '[');
	for (i = 0; i < a->ngroups; i++) {
		json_out_item(&d->out);
		json_out_string(&d->out, a->groups[i]);
	}
	json_out_close(&d->out, ']');
}

/* As in 2018-08-23T09:08:40.499762+00:00; other documents end with a Z. */
static void
add_update_time(struct document *d, int64_t ticks)
{
	static const char zone[] = "+00:00";
	char time[CLOCK_TEXT_SIZE + sizeof(zone)];

	memcpy(time + clock_print(time, ticks) - 1, zone, sizeof(zone));
	json_out_string_member(&d->out, "dateLastUpdated", slice_str(time));
}

/*
 * An account, with the links by which it is changed.  That of who asks has
 * none, but its time.
 */
static void
add_account(struct document *d, const struct account *a, bool is_own)
{
	add_names(d, a);
	if (is_own)
		add_update_time(d, a->mark.updated);
	else
		json_out_absent_member(&d->out, "dateLastUpdated");
	json_out_bool_member(&d->out, "disabled", a->is_disabled);
	if (!is_own)
		add_links(d, a);
	json_out_close(&d->out, '}');
}

/* An account_each_f. */
static void
add_item(void *arg, const struct account *a)
{
	struct document *d = arg;

	json_out_item(&d->out);
	add_account(d, a, false);
}

/*
 * No cache may keep the documents that follow: they are for who asked, and as
 * things are now.
 */
static void
list_accounts(struct request *r)
{
	struct document d = begin_document(r);

	json_out_open_member(&d.out, "data", '[');
	if (!accounts_list(r, add_item, &d)) {
		answer_outcome(r, &details, slice(NULL, 0));
		return;
	}
	json_out_close(&d.out, ']');
	end_document(&d, &all, "Success");
	caching_never(r);
}

/* Who the caller is, even without an account; groups are its other roles. */
static void
show_login(struct request *r)
{
	struct document d;
	struct slice group;
	size_t i;

	if (!identity_is_signed_in(r->who)) {
		fail_because(r, ERR_DENIED, "Send a login and a password.");
		return;
	}
	d = begin_document(r);
	json_out_open_member(&d.out, "data", '{');
	json_out_string_member(&d.out, "loginName", identity_login(r->who));
	json_out_string_member(&d.out, "fullName", identity_login(r->who));
	json_out_open_member(&d.out, "groups", '[');
	for (i = 1; identity_role(r->who, i, &group); i++) {
		json_out_item(&d.out);
		json_out_string(&d.out, group);
	}
	json_out_close(&d.out, ']');
	if (d.out.has_nulls)
		add_update_time(&d, clock_now_ticks());
	json_out_bool_member(&d.out, "disabled", false);
	json_out_close(&d.out, '}');
	end_document(&d, &current, "Success");
}

/* The one that the path names, or of who asks: that is /users/$current. */
static void
show_account(struct request *r)
{
	struct slice login = r->args[0];
	bool is_own = login.p == NULL;
	struct document d;
	struct account *a = NULL;

	if (is_own && r->token.expires != 0) {
		show_login(r);
		return;
	}
	if (!accounts_read(r, is_own ? identity_login(r->who) : login, &a)) {
		answer_outcome(r, &details, slice(NULL, 0));
		return;
	}
	d = begin_document(r);
	json_out_name(&d.out, "data");
	add_account(&d, a, is_own);
	end_document(&d, is_own ? &current : &details, "Success");
	caching_never(r);
	account_free(&a);
}

/*
 * The login in the path.  /users/$current is a resource of its own, which has
 * no argument.
 */
static struct slice
login_of(const struct request *r)
{
	return r->args[0].p != NULL ? r->args[0] : slice_str("$current");
}

typedef void command_f(struct request *, const struct user_body *);

/*
 * The right to do it is checked before the body is read, so who lacks it learns
 * nothing of what is wrong there.
 */
static void
run_with_body(struct request *r, command_f *run, bool is_for_all)
{
	struct user_body b = {.ngroups = 0};
	enum err e;

	if (!http_read_body(r, USER_BODY_MAX))
		return;
	e = user_body_read(
	    &b, buf_slice(&r->body), r->http->sent == MEDIA_TEXT_XML);
	if (r->uri.nsegments > 1) /* the login in the path counts */
		b.login = login_of(r);
	if (is_for_all || accounts_check_admin(r, b.login)) {
		if (e == ERR_OK)
			run(r, &b);
		else if (e == ERR_INVALID)
			fail_because(r, e, b.why);
		else
			fail_with(r, e);
	}
	answer_outcome(r, &update, b.login);
	user_body_fini(&b);
	if (r->body.n > 0)
		explicit_bzero(r->body.p, r->body.n);
}

static struct user_wish
wish_of(const struct user_body *b)
{
	return (struct user_wish){.login = b->login,
	    .full_name = b->full_name,
	    .groups = b->has_groups ? b->groups : NULL,
	    .ngroups = b->ngroups,
	    .password = b->password};
}

static void
run_create(struct request *r, const struct user_body *b)
{
	struct buf *h = &r->reply.headers;
	struct user_wish w = wish_of(b);

	if (accounts_create(r, &w)) {
		http_set_status(r, 201, "Created");
		buf_add_str(h, "Location: ");
		add_url(h, r, w.login, "\r\n");
	}
}

static void
run_update(struct request *r, const struct user_body *b)
{
	struct user_wish w = wish_of(b);

	accounts_update(r, &w);
}

static void
run_reset(struct request *r, const struct user_body *b)
{
	accounts_reset_password(r, b->login, b->new_password);
}

static void
run_change(struct request *r, const struct user_body *b)
{
	struct users_passwords p = {b->current_password, b->new_password};

	if (p.current.p == NULL)
		fail_because(r, ERR_INVALID,
		    "\"currentPassword\" and \"newPassword\" are required.");
	else
		accounts_change_password(r, b->login, &p);
}

static void
create_account(struct request *r)
{
	run_with_body(r, run_create, false);
}

static void
update_account(struct request *r)
{
	run_with_body(r, run_update, false);
}

static void
run_without_body(struct request *r, accounts_command_f *f)
{
	struct slice login = login_of(r);

	accounts_command(r, login, f);
	answer_outcome(r, &update, login);
}

static void
delete_account(struct request *r)
{
	run_without_body(r, users_delete);
}

/* The one that the last part of the path names. */
static void
run_command(struct request *r)
{
	struct slice name = r->uri.segments[3];

	if (slice_is(name, "disable"))
		run_without_body(r, users_disable);
	else if (slice_is(name, "enable"))
		run_without_body(r, users_enable);
	else if (slice_is(name, "reset-password"))
		run_with_body(r, run_reset, false);
	else
		run_with_body(r, run_change, true);
}

/* For the web UI, which warns of it. */
static void
look_for_default(struct request *r)
{
	bool is_there = false;
	enum err e;

	if (!identity_is_admin(r->who)) {
		fail_because(
		    r, ERR_DENIED, "Only members of $admins can read this.");
		return;
	}
	if (!auth_enter(r, slice("", 0)))
		return;
	e = users_look_for_default(r->server->store, ACCOUNT_ADMIN, &is_there);
	auth_leave(r, slice("", 0), AUTH_UNKNOWN);
	if (e != ERR_OK) {
		fail_with(r, e);
		return;
	}
	r->http->content_type = "application/json; charset=utf-8";
	reply_header(&r->reply, "Cache-Control", "no-store");
	buf_add_str(&r->reply.body,
	    is_there ? "{\"isInUse\": true}" : "{\"isInUse\": false}");
}

/*
 * Accounts are enabled and disabled by PUT as well, as the reference's newer
 * documentation has it.
 */
const struct resource http_users_routes[] = {
    {"/users", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{GET(&media_jx, list_accounts),
	    POST(&media_jx, &media_jx, create_account)}},
    {"/users/", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{GET(&media_jx, list_accounts),
	    POST(&media_jx, &media_jx, create_account)}},
    {"/users/$current", CALLERS_ACCOUNTS, "GET, PUT, DELETE, OPTIONS",
	{GET(&media_jx, show_account),
	    PUT(&media_jx, &media_jx, update_account),
	    DELETE(&media_jx, delete_account)}},
    {"/users/*", CALLERS_ACCOUNTS, "GET, PUT, DELETE, OPTIONS",
	{GET(&media_jx, show_account),
	    PUT(&media_jx, &media_jx, update_account),
	    DELETE(&media_jx, delete_account)}},
    {"/users/*/command/disable", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, run_command),
	    PUT(NULL, &media_jx, run_command)}},
    {"/users/*/command/enable", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_jx, run_command),
	    PUT(NULL, &media_jx, run_command)}},
    {"/users/*/command/reset-password", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(&media_jx, &media_jx, run_command)}},
    {"/users/*/command/change-password", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(&media_jx, &media_jx, run_command)}},
    {"/admin/default-password", CALLERS_USUAL, "GET, OPTIONS",
	{GET(NULL, look_for_default)}},
    {"/admin/login", CALLERS_USUAL, "GET, OPTIONS",
	{GET(&media_json, show_login)}},
    {.path = NULL},
};
