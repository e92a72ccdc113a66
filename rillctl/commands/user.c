#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "lib/config/conf.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/client/remote.h"
#include "rillctl/client/store.h"
#include "rillctl/commands/audit.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/accounts/account.h"
#include "store/accounts/users.h"
#include "store/process/store.h"

/* One run of the program. */
struct work {
	const struct ctl_args *args;
	struct users users;
	struct user_wish wish;
	char why[USERS_WHY_SIZE];
};

static enum err
add_account(struct work *w)
{
	return users_create(&w->users, &w->wish, w->why);
}

static enum err
set_details(struct work *w)
{
	return users_update(&w->users, &w->wish);
}

static enum err
set_password(struct work *w)
{
	return users_reset_password(&w->users, w->wish.login, w->wish.password);
}

static void
print_accounts(const json_t *accounts, bool as_json)
{
	struct ctl_table table = {.as_json = as_json,
	    .has_header = !ctl_table_is_aligned(),
	    .columns = {{"LOGIN", "login", CTL_TABLE_TEXT},
		{"STATUS", "status", CTL_TABLE_TEXT},
		{"GROUPS", "groups", CTL_TABLE_TEXT},
		{"NAME", "name", CTL_TABLE_TEXT}}};
	json_t *a;
	size_t i;

	json_array_foreach(as_json ? NULL : accounts, i, a) {
		json_object_set_new(a, "status",
		    json_string(json_is_true(json_object_get(a, "isDisabled"))
				    ? "disabled"
				    : "enabled"));
	}
	ctl_table_print(&table, accounts);
}

static json_t *
list_groups_of(const struct slice *groups, size_t n)
{
	json_t *all = json_array();
	size_t i;

	for (i = 0; i < n; i++)
		json_array_append_new(
		    all, json_stringn(groups[i].p, groups[i].n));
	return all;
}

/* An account_each_f. */
static void
collect_account(void *all, const struct account *a)
{
	json_array_append_new(all,
	    json_pack("{s:s%, s:b, s:o, s:s%}", "login", a->login.p, a->login.n,
		"isDisabled", a->is_disabled ? 1 : 0, "groups",
		list_groups_of(a->groups, a->ngroups), "name",
		a->full_name.p == NULL ? "" : a->full_name.p, a->full_name.n));
}

/* With a login, only that account; ERR_NO_STREAM: there is none. */
static enum err
print_chosen(const struct work *w, json_t *accounts)
{
	const char *login = w->args->words[0];
	size_t i = json_array_size(accounts);

	while (login != NULL && i-- > 0)
		if (strcmp(ctl_text_of(json_array_get(accounts, i), "login"),
			login) != 0)
			json_array_remove(accounts, i);
	if (login != NULL && json_array_size(accounts) == 0)
		return ERR_NO_STREAM;
	print_accounts(accounts, w->args->json);
	return ERR_OK;
}

static enum err
list_accounts(struct work *w)
{
	json_t *all = json_array();
	enum err e = account_list(w->users.store, collect_account, all);

	if (e == ERR_OK)
		e = print_chosen(w, all);
	json_decref(all);
	return e;
}

/* Each has one of the two functions. */
static const struct action {
	const char *name;
	bool wants_password;
	enum err (*run)(struct work *);
	enum err (*change)(const struct users *, struct slice login);
} actions[] = {
    {"create", true, add_account, NULL},
    {"passwd", true, set_password, NULL},
    {"list", false, list_accounts, NULL},
    {"show", false, list_accounts, NULL},
    {"set", false, set_details, NULL},
    {"stop", false, NULL, users_disable},
    {"start", false, NULL, users_enable},
    {"delete", false, NULL, users_delete},
};

static const struct action *
find_action(const struct ctl_args *args)
{
	const struct action *a = actions;

	while (strcmp(a->name, args->action) != 0)
		a++;
	return a;
}

/* An account's details must be right before a password is asked for. */
static bool
has_right_details(const struct work *w)
{
	char why[USERS_WHY_SIZE];

	return (users_login_fits(w->wish.login, why) &&
		   users_details_fit(&w->wish, why)) ||
	       ctl_text_fail(false, "%s", why);
}

static int
report_change(const struct work *w, enum err e)
{
	if (e == ERR_OK)
		return EX_OK;
	if (e == ERR_NO_STREAM)
		return ctl_text_fail(
		    EX_NOUSER, "%s does not exist", w->args->subject);
	if (e == ERR_TAKEN && w->why[0] != '\0')
		return ctl_text_fail(EX_CANTCREAT, "%s", w->why);
	if (e == ERR_TAKEN)
		return ctl_text_fail(EX_CANTCREAT,
		    "%s already exists, with a different password",
		    w->args->subject);
	return ctl_text_fail(EX_UNAVAILABLE, "%s", err_text(e));
}

/* Like a worker, open the store, and make what a new one lacks. */
static int
run_on_store(struct work *w, const struct action *a)
{
	const struct conf *conf = w->args->conf;
	enum err e;

	if ((e = ctl_store_open(&w->users.store, conf)) != ERR_OK)
		return report_change(w, e);
	w->users.cost = conf->password_cost;
	w->users.as_kurrentdb = conf->kurrentdb_accounts;
	e = users_begin(&w->users);
	w->users.actor = ctl_audit_user();
	if (e == ERR_OK)
		e = a->run != NULL ? a->run(w)
				   : a->change(&w->users, w->wish.login);
	store_close(&w->users.store);
	return report_change(w, e);
}

/* False: what the command line says is invalid, which has been reported. */
static bool
read_wish(struct work *w, const struct action *a)
{
	const struct ctl_args *args = w->args;

	w->wish.groups = args->ngroups > 0 ? args->groups : NULL;
	w->wish.ngroups = args->ngroups;
	if (args->nwords > 0)
		w->wish.login = slice_str(args->words[0]);
	if (args->full_name != NULL)
		w->wish.full_name = slice_str(args->full_name);
	if (a->run == set_details && args->ngroups == 0 &&
	    args->full_name == NULL)
		return ctl_text_fail(false,
		    "give --name or --group; `user passwd` sets the password");
	/* One empty name stands for no group. */
	if (a->run == set_details && args->ngroups == 1 &&
	    args->groups[0].n == 0)
		w->wish.ngroups = 0;
	return (a->run != add_account && a->run != set_details) ||
	       has_right_details(w);
}

int
ctl_user(const struct ctl_args *args)
{
	char password[CTL_LOGIN_PASSWORD] = "";
	const struct action *a = find_action(args);
	struct work w = {.args = args};
	int status = EX_DATAERR;

	if (!read_wish(&w, a))
		return EX_DATAERR;
	if (!ctl_store_has_agent(args->conf))
		return EX_UNAVAILABLE;
	if (!a->wants_password || ctl_login_new_password(password)) {
		w.wish.password = slice_str(password);
		status = run_on_store(&w, a);
	}
	explicit_bzero(password, sizeof(password));
	return status;
}

static int
print_remote_accounts(const struct ctl_remote *r, const struct work *w)
{
	int status;
	json_t *all = json_array(), *a, *groups;
	size_t i;

	json_array_foreach(json_object_get(r->document, "data"), i, a) {
		groups = json_incref(json_object_get(a, "groups"));
		json_array_append_new(
		    all, json_pack("{s:s, s:b, s:o, s:s}", "login",
			     ctl_text_of(a, "loginName"), "isDisabled",
			     json_is_true(json_object_get(a, "disabled")),
			     "groups", groups != NULL ? groups : json_array(),
			     "name", ctl_text_of(a, "fullName")));
	}
	status = report_change(w, print_chosen(w, all));
	json_decref(all);
	return status;
}

static int
send_password(struct ctl_remote *r, const struct action *a)
{
	const struct ctl_args *args = r->args;
	char password[CTL_LOGIN_PASSWORD] = "";
	int status;

	if (!ctl_login_new_password(password))
		status = EX_DATAERR;
	else if (a->run == set_password)
		status = ctl_remote_send_json(r, "POST",
		    "/users/*/command/reset-password",
		    json_pack("{s:s}", "newPassword", password));
	else
		status = ctl_remote_send_json(r, "POST", "/users/",
		    json_pack("{s:s, s:s*, s:o, s:s}", "loginName",
			args->words[0], "fullName", args->full_name, "groups",
			list_groups_of(args->groups, args->ngroups), "password",
			password));
	explicit_bzero(password, sizeof(password));
	return status;
}

/* A conflict is explained in text, or else is one of passwords. */
static int
send_change(struct ctl_remote *r, struct work *w, const struct action *a)
{
	const char *type;
	int status;

	r->tolerated[0] = 404;
	r->tolerated[1] = 409;
	if (a->wants_password)
		status = send_password(r, a);
	else if (a->run == set_details)
		status = ctl_remote_send_json(r, "PUT", "/users/*",
		    json_pack("{s:s*, s:o*}", "fullName", r->args->full_name,
			"groups",
			w->wish.groups != NULL
			    ? list_groups_of(w->wish.groups, w->wish.ngroups)
			    : NULL));
	else if (a->change == users_delete)
		status = ctl_remote_delete(r, "/users/*");
	else
		status = ctl_remote_post(r, a->change == users_enable
						? "/users/*/command/enable"
						: "/users/*/command/disable");
	type = ctl_http_header(r->http, "Content-Type");
	if (r->call.status == 409 && type != NULL &&
	    strstr(type, "json") == NULL) {
		ctl_refusal_report(&r->call, NULL);
		return EX_CANTCREAT;
	}
	if (r->call.status == 404 || r->call.status == 409)
		return report_change(
		    w, r->call.status == 404 ? ERR_NO_STREAM : ERR_TAKEN);
	return status;
}

/*
 * The list is read first in any case: that proves that the caller is an
 * administrator before they type a new password, and that a 404 means the
 * account rather than the URL.
 */
int
ctl_user_remote(struct ctl_remote *r)
{
	const struct action *a = find_action(r->args);
	struct work w = {.args = r->args};
	int status;

	if (!read_wish(&w, a))
		return EX_DATAERR;
	if (a->run != list_accounts && w.wish.login.n == 0)
		return ctl_text_fail(EX_DATAERR, "the login is empty");
	r->tolerated[0] = 401;
	status = ctl_remote_get(r, "/users/");
	if (status == EX_NOPERM)
		return ctl_text_fail(status,
		    "only members of $admins can manage accounts; check --user "
		    "and the password");
	if (status != EX_OK)
		return status;
	if (a->run != list_accounts)
		return send_change(r, &w, a);
	return print_remote_accounts(r, &w);
}
