#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/auth/auth.h"
#include "fcgi/auth/credentials.h"
#include "fcgi/auth/cross_site.h"
#include "fcgi/auth/external_roles.h"
#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/auth/password_checks.h"
#include "fcgi/auth/projector.h"
#include "fcgi/auth/throttle.h"
#include "fcgi/auth/tokens/bearer.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/auth/trusted.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/cgroup.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/entropy.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "store/accounts/account.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/release_check.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define NO_PASSWORDS "This node accepts no passwords; sign in with a token."

struct auth {
	struct credentials *credentials;
	struct credentials *screened; /* the cache of external_roles.h */
	struct checks *checks;
	struct throttle *throttle;
};

/* One login under way. */
struct sign_in {
	struct request *request;
	struct basic basic;
	struct credential credential;
	struct attempt attempt;
	int64_t wait_ms; /* if it came too early */
};

/* Checking a password takes 16 MiB at the default cost. */
#define MEMORY_PER_CHECK (256 << 20)

struct auth *
auth_new(const struct conf *conf)
{
	struct auth *a = xcalloc(1, sizeof(*a));
	const uint64_t half = cgroup_processors() / 2,
		       affordable = memory_limit() / MEMORY_PER_CHECK;
	const unsigned int slots = (unsigned int)MAX(1, MIN(half, affordable));

	a->credentials = credentials_new();
	a->screened = credentials_new();
	a->throttle = throttle_new();
	/*
	 * Half of the processors may check, and half of the threads may wait
	 * for that: the others are for everybody else.
	 */
	a->checks = checks_new(slots, conf->threads / 2);
	return a;
}

void
auth_free(struct auth **ap)
{
	struct auth *a = *ap;

	if (a == NULL)
		return;
	credentials_free(&a->credentials);
	credentials_free(&a->screened);
	throttle_free(&a->throttle);
	checks_free(&a->checks);
	free(a);
	*ap = NULL;
}

static struct attempt
attempt_of(const struct request *r, struct slice login)
{
	struct attempt a = {.login = login, .now = clock_mono_ms()};

	client_address(r, &a.from);
	return a;
}

/*
 * Whether the request has waited, as a long poll does.  It was let in before
 * that, so it is not guessing.
 */
static bool
has_waited(const struct sign_in *l)
{
	return l->request->poll.waited > 0;
}

/* Takes over m->who. */
static void
let_in(struct sign_in *l, const struct credential_memory *m)
{
	identity_free(&l->request->who); /* who it was when it began to wait */
	l->request->who = m->who;
	l->request->account = m->mark;
}

/*
 * Whether the account is current: lasting knows, or account_is_current() does.
 */
static enum err
is_still_current(struct sign_in *l, struct account_mark *mark)
{
	struct server *server = l->request->server;
	enum err e;

	if (lasting_holds(server->store, &mark->lasting))
		return ERR_OK;
	e = account_is_current(server->store, l->basic.login, mark);
	if (e == ERR_OK)
		credentials_renew(
		    server->auth->credentials, &l->credential, mark);
	return e;
}

/*
 * Accept the login if it is remembered and still current.  ERR_NO_EVENT: it is
 * not remembered.
 */
static enum err
recall_login(struct sign_in *l)
{
	struct credentials *c = l->request->server->auth->credentials;
	struct credential_memory m;
	enum err e;

	if (!credentials_find(c, &l->credential, clock_mono_ms(), &m))
		return ERR_NO_EVENT;
	e = is_still_current(l, &m.mark);
	if (e == ERR_OK && m.who != NULL) {
		let_in(l, &m);
		return ERR_OK;
	}
	identity_free(&m.who);
	if (e == ERR_OK)
		return ERR_DENIED;
	if (e != ERR_WRONG_VERSION)
		return e;
	credentials_forget(c, &l->credential);
	return ERR_NO_EVENT;
}

/* During a switch, the other server must be able to check the password. */
static bool
needs_new_hash(const struct server *server, const struct account *a)
{
	enum switch_phase phase;

	return !a->is_disabled &&
	       (a->kurrentdb_hash.n > 0 ||
		   account_hash_is_old(a->hash, server->conf->password_cost)) &&
	       transaction_read(
		   server->store, tbl_switchover_get_phase, &phase) == ERR_OK &&
	       phase == SWITCH_NONE;
}

/*
 * Replace an old kind of hash by one that account_hash() makes, and that is put
 * into hash; if that fails, the next login does it.
 */
static void
upgrade_hash(struct sign_in *l, struct account *a, char hash[ACCOUNT_HASH_SIZE])
{
	unsigned int cost = l->request->server->conf->password_cost;
	struct account better = *a;
	char name[LOG_QUOTE_SIZE];

	if (!needs_new_hash(l->request->server, a) ||
	    account_hash(hash, l->basic.password, cost) != ERR_OK)
		return;
	better.hash = slice_str(hash);
	better.kurrentdb_hash = slice("", 0);
	if (account_write(l->request->server->store, &better, false) != ERR_OK)
		return;
	a->hash = better.hash;
	log_info("auth", "rehashed the password of %s",
	    log_quote(name, l->basic.login));
}

/*
 * Remember what came of a check, and let in who passed it.  a is NULL if there
 * is no such account.
 */
static enum err
judge_password(struct sign_in *l, struct account *a, bool is)
{
	struct server *server = l->request->server;
	struct credential_memory m = {.mark.number = EVENT_NUMBER_NONE};
	enum err e = ERR_OK;

	if (a != NULL)
		m.mark = a->mark;
	if (is && !a->is_disabled)
		e = account_identity(a, &m.who);
	if (e != ERR_OK)
		return e;
	credentials_remember(
	    server->auth->credentials, &l->credential, clock_mono_ms(), &m);
	if (m.who == NULL) {
		throttle_failed(server->auth->throttle, &l->attempt);
		return ERR_DENIED;
	}
	throttle_passed(server->auth->throttle, &l->attempt);
	let_in(l, &m);
	return ERR_OK;
}

/*
 * As account_read().  A new store gets its first account in a moment, and who
 * signs in with it waits for that.
 */
static enum err
await_account(struct sign_in *l, struct account **a)
{
	struct server *server = l->request->server;
	int64_t until = store_deadline(server->store);
	bool may_come;
	enum err e;

	do {
		may_come = (slice_is(l->basic.login, ACCOUNT_ADMIN) ||
			       slice_is(l->basic.login, ACCOUNT_OPS)) &&
			   !atomic_load(&server->has_accounts);
		e = account_read(a, server->store, l->basic.login);
		if (e != ERR_NO_STREAM || !may_come)
			return e;
		clock_sleep_ms(5);
	} while (clock_mono_ms() < until);
	return ERR_UNAVAILABLE;
}

/*
 * The check takes its time, and who was disabled meanwhile, or is in other
 * groups now, must not be let in as before.  ERR_NO_EVENT: the password has
 * changed, or the account is gone, so it is to be checked anew.
 */
static enum err
read_again(struct sign_in *l, struct account **a)
{
	struct account *now = NULL;
	enum err e =
	    account_read(&now, l->request->server->store, l->basic.login);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	if (!slice_eq(now->hash, (*a)->hash))
		e = ERR_NO_EVENT;
	account_free(a);
	*a = now;
	return e;
}

/* That takes as long where there is no such account. */
static enum err
check_account(struct sign_in *l)
{
	unsigned int cost = l->request->server->conf->password_cost;
	char hash[ACCOUNT_HASH_SIZE] = "";
	struct account *a = NULL;
	enum err e = await_account(l, &a);
	bool is;

	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	is = account_has_password(a, l->basic.password, cost);
	if (is) {
		upgrade_hash(l, a, hash);
		e = read_again(l, &a);
	}
	if (e == ERR_OK || !is)
		e = judge_password(l, a, is);
	explicit_bzero(hash, sizeof(hash));
	account_free(&a);
	return e;
}

static bool
came_too_early(struct sign_in *l)
{
	l->attempt = attempt_of(l->request, l->basic.login);
	if (has_waited(l))
		return false;
	l->wait_ms =
	    throttle_wait(l->request->server->auth->throttle, &l->attempt);
	return l->wait_ms > 0;
}

static enum err
check_in_turn(struct sign_in *l)
{
	struct checks *checks = l->request->server->auth->checks;
	enum err e;

	switch (checks_enter(checks, &l->credential)) {
	case CHECKS_FULL:
		return ERR_BUSY;
	case CHECKS_WAITED:
		return ERR_NO_EVENT;
	case CHECKS_OPEN:
		break;
	}
	/*
	 * The throttle is asked again: others may have failed while this one
	 * waited.
	 */
	e = came_too_early(l) ? ERR_DENIED : check_account(l);
	checks_leave(checks, &l->credential);
	return e;
}

/* ERR_DENIED: they are wrong, or wait_ms says how much too early. */
static enum err
check_login(struct sign_in *l)
{
	enum err e;

	if (!l->request->server->conf->passwords ||
	    !account_password_is_valid(l->basic.password))
		return ERR_DENIED;
	credentials_digest(l->request->server->auth->credentials,
	    l->basic.login, l->basic.password, &l->credential);
	do {
		if ((e = recall_login(l)) != ERR_NO_EVENT)
			return e;
		if (came_too_early(l))
			return ERR_DENIED;
		e = check_in_turn(l);
	} while (e == ERR_NO_EVENT);
	return e;
}

static bool
refuse_early(struct request *r, int64_t wait_ms)
{
	r->failure.retry_after_s = (wait_ms + 999) / 1000;
	return fail_format(r, ERR_UNAUTHENTICATED,
	    "Too many failed logins; try again in %" PRId64 " s.",
	    r->failure.retry_after_s);
}

/* Whether the login is wrong, and not merely unchecked. */
static bool
is_failure(enum err e)
{
	return e == ERR_DENIED || e == ERR_INVALID || e == ERR_TOO_LARGE;
}

static void
refuse_login(struct request *r, enum err e)
{
	if (is_failure(e))
		fail_because(r, ERR_UNAUTHENTICATED,
		    "The login or password is wrong, or the account is "
		    "disabled.");
	else if (e == ERR_NO_STREAM) /* of whom rill-projector acts for */
		fail_because(r, ERR_NO_OWNER, PROJECTOR_NO_OWNER);
	else
		fail_with(r, e);
}

/*
 * Overwrite the header with its login and password, encrypted: there they stand
 * while the request waits, to be checked again when the account changes.  So no
 * core file has a password.
 */
static void
hide_credentials(struct request *r, const struct basic *basic)
{
	struct slice header = request_header(r, HEADER_AUTHORIZATION);
	size_t n = basic->login.n + 1 + basic->password.n;
	struct basic masked = *basic;

	request_wipe_header(r, HEADER_AUTHORIZATION);
	entropy_fill(&r->poll.once, sizeof(r->poll.once));
	credentials_mask(
	    r->server->auth->credentials, r->poll.once, masked.text, n);
	/* libfcgi's own copy, which is ours to write to. */
	basic_encode((char *)(uintptr_t)header.p, masked.text, n);
	basic_wipe(&masked);
}

static bool
take_credentials(struct sign_in *l)
{
	const struct request *r = l->request;
	size_t n;

	if (!basic_decode(
		&l->basic, request_header(r, HEADER_AUTHORIZATION), &n))
		return false;
	if (has_waited(l))
		credentials_mask(r->server->auth->credentials, r->poll.once,
		    l->basic.text, n);
	return basic_split(&l->basic, n);
}

/* Wipe login and password, or, if the request may wait, hide them. */
static void
leave_credentials(struct sign_in *l, bool were_right)
{
	struct request *r = l->request;

	if (!were_right || !r->protocol->may_wait(r))
		request_wipe_header(r, HEADER_AUTHORIZATION);
	else if (!has_waited(l))
		hide_credentials(r, &l->basic);
	basic_wipe(&l->basic);
}

/*
 * A browser sends other characters than ASCII in UTF-8 only when a challenge
 * has asked for it.  So the refusal of such a login asks, and the browser tries
 * again.
 */
static bool
is_ascii(struct slice s)
{
	while (s.n > 0 && (unsigned char)s.p[s.n - 1] < 0x80)
		s.n--;
	return s.n == 0;
}

/*
 * An older rill-projector has its key as a password, and names the owner in a
 * header that proxies remove.  It gets no rights.  ERR_UNAVAILABLE has it wait
 * for its replacement, where a refusal would fault the projection.
 */
static enum err
check_credentials(struct sign_in *l)
{
	if (!take_credentials(l))
		return ERR_DENIED;
	if (!slice_is(l->basic.login, IDENTITY_PROJECTOR))
		return check_login(l);
	return request_has(l->request, HEADER_ES_TRUSTED_AUTH) ? ERR_UNAVAILABLE
							       : ERR_DENIED;
}

static bool
check_basic(struct request *r)
{
	struct sign_in l = {.request = r};
	enum err e = check_credentials(&l);

	r->has_non_ascii_login =
	    !is_ascii(l.basic.login) || !is_ascii(l.basic.password);
	if (is_failure(e))
		failed_sign_in_record(
		    r, &(struct failed_sign_in){
			   .method = "password", .login = l.basic.login});
	leave_credentials(&l, e == ERR_OK);
	if (e == ERR_OK)
		return true;
	/* The account is damaged, and a scrape must still say so. */
	if (e == ERR_CORRUPT && r->callers == CALLERS_MONITORS) {
		identity_free(&r->who);
		r->who = identity_keep(identity_barred());
		return true;
	}
	if (l.wait_ms > 0)
		refuse_early(r, l.wait_ms);
	else if (!r->server->conf->passwords)
		fail_because(r, ERR_UNAUTHENTICATED, NO_PASSWORDS);
	else
		refuse_login(r, e);
	return false;
}

/* It is remembered like a password, as one that no client can send. */
static enum err
find_certified(struct sign_in *l)
{
	struct credentials *c = l->request->server->auth->credentials;
	struct credential_memory m = {0};
	struct account *a = NULL;
	enum err e;

	credentials_digest(c, l->basic.login, slice("\0", 1), &l->credential);
	if ((e = recall_login(l)) != ERR_NO_EVENT)
		return e;
	if ((e = await_account(l, &a)) == ERR_OK)
		e = a->is_disabled ? ERR_DENIED : account_identity(a, &m.who);
	if (e == ERR_OK) {
		m.mark = a->mark;
		credentials_remember(c, &l->credential, clock_mono_ms(), &m);
		let_in(l, &m);
	}
	account_free(&a);
	return e;
}

/* Without a certificate, the request stays anonymous. */
static bool
check_certificate(struct request *r)
{
	struct slice login = trusted_certificate_login(r);
	enum err e;

	if (login.n == 0)
		return true;
	e = find_certified(&(struct sign_in){r, .basic.login = login});
	if (!is_failure(e) && e != ERR_NO_STREAM)
		return e == ERR_OK || fail_with(r, e);
	failed_sign_in_record(r,
	    &(struct failed_sign_in){.method = "certificate", .login = login});
	return fail_because(r, ERR_UNAUTHENTICATED,
	    "The client certificate names no account, or a disabled one.");
}

/* Conclude with what a function of projector.h has returned. */
static bool
admit_projector(struct request *r, enum err e)
{
	if (e != ERR_OK)
		refuse_login(r, e);
	return e == ERR_OK;
}

static bool
has_external_roles(const struct request *r)
{
	if (r->token.expires != 0)
		return tokens_have_external_roles(r->server->tokens, &r->token);
	return !request_has(r, HEADER_AUTHORIZATION) && trusted_has_header(r);
}

enum err
auth_screen_token(const struct request *r, struct token_result *token)
{
	struct identity *who = token->who;
	enum err e;

	if (!tokens_have_external_roles(r->server->tokens, &token->mark))
		return ERR_OK;
	e = external_roles_screen(
	    r->server, r->server->auth->screened, who, &token->who);
	identity_free(&who);
	return e;
}

/*
 * Take from the caller the roles that name an account.  If the request has been
 * using them, it fails with ERR_UNAVAILABLE instead.
 */
static bool
screen_roles(struct request *r, bool are_in_use)
{
	struct identity *who;
	enum err e;

	if (!has_external_roles(r))
		return true;
	e = external_roles_screen(
	    r->server, r->server->auth->screened, r->who, &who);
	if (e != ERR_OK)
		return fail_with(r, e);
	if (identity_size(who) == identity_size(r->who)) {
		identity_free(&who);
		return true;
	}
	if (are_in_use) {
		identity_free(&who);
		return fail_because(r, ERR_UNAVAILABLE,
		    "Your roles changed during this request; retry it.");
	}
	identity_free(&r->who);
	r->who = who;
	return true;
}

/* A master before 0.6 would take a write of such a caller for malformed. */
static bool
fits_cluster(struct request *r)
{
	return identity_size(r->who) <= IDENTITY_USUAL_SIZE ||
	       release_is_everywhere(
		   store_role(r->server->store), RELEASE_0_6) ||
	       fail_because(r, ERR_UNAVAILABLE,
		   "A token with so many roles works once all members of the "
		   "cluster run 0.6.");
}

/*
 * For a request that has waited: if its account has changed since, or nobody
 * knows after a recovery, its credentials are checked again.
 */
static bool
check_again(struct request *r)
{
	enum err e;

	if (r->token.expires != 0)
		return bearer_holds(r) && screen_roles(r, false);
	if (r->account.number == EVENT_NUMBER_NONE)
		return screen_roles(r, false);
	e = account_is_current(
	    r->server->store, identity_login(r->who), &r->account);
	if (e == ERR_WRONG_VERSION && !request_has(r, HEADER_AUTHORIZATION) &&
	    trusted_certificate_login(r).n > 0)
		return check_certificate(r);
	if (e == ERR_WRONG_VERSION)
		return projector_is_caller(r)
			   ? admit_projector(r, projector_find_owner(r))
			   : check_basic(r);
	return e == ERR_OK || fail_with(r, e);
}

static bool
have_same_roles(const struct identity *a, const struct identity *b)
{
	struct slice of_a, of_b;
	bool has_a, has_b;
	size_t i = 0;

	do {
		has_a = identity_role(a, i, &of_a);
		has_b = identity_role(b, i, &of_b);
		i++;
	} while (has_a && has_b && slice_eq(of_a, of_b));
	return !has_a && !has_b;
}

/*
 * Whether an account that has changed has the same rights; its mark is then the
 * request's.  ERR_WRONG_VERSION: it has others.  ERR_DENIED: it has none.
 */
static enum err
compare_rights(struct request *r)
{
	struct identity *who = NULL;
	struct account *a = NULL;
	enum err e = account_read(&a, r->server->store, identity_login(r->who));

	if (e == ERR_OK)
		e = a->is_disabled ? ERR_DENIED : account_identity(a, &who);
	if (e == ERR_OK && !have_same_roles(who, r->who))
		e = ERR_WRONG_VERSION;
	if (e == ERR_OK)
		r->account = a->mark;
	identity_free(&who);
	account_free(&a);
	return e == ERR_NO_STREAM ? ERR_DENIED : e;
}

/* Returns as compare_rights(). */
static enum err
confirm_rights(struct request *r)
{
	enum err e = ERR_OK;

	if (r->account.number != EVENT_NUMBER_NONE)
		e = account_is_current(
		    r->server->store, identity_login(r->who), &r->account);
	return e == ERR_WRONG_VERSION ? compare_rights(r) : e;
}

bool
auth_is_revoked(struct request *r)
{
	struct token_refusal unused;
	enum err e = confirm_rights(r);

	if (r->token.expires != 0)
		return !tokens_confirm(r->server->tokens, &r->token, &unused);
	return e == ERR_WRONG_VERSION || e == ERR_DENIED;
}

bool
auth_holds(struct request *r)
{
	enum err e = confirm_rights(r);

	if (r->token.expires != 0)
		return bearer_holds(r) && screen_roles(r, true);
	if (e == ERR_WRONG_VERSION)
		fail_because(r, ERR_UNAVAILABLE,
		    "Your account changed during this request; retry it.");
	else if (e != ERR_OK)
		refuse_login(r, e);
	return e == ERR_OK && screen_roles(r, true);
}

bool
auth_renew(struct request *r)
{
	return r->poll.waited > 0 ? check_again(r) : auth_holds(r);
}

static bool
is_of_a_form(struct slice content_type)
{
	return content_type.n == 0 ||
	       header_starts(content_type, "text/plain") ||
	       header_starts(content_type, "multipart/form-data") ||
	       header_starts(content_type, "application/x-www-form-urlencoded");
}

/*
 * Any web page may have a browser post a form to this server, with the
 * credentials that the browser remembers.  For another Content-Type than a
 * form's it asks for leave first (CORS).
 */
static bool
is_sent_by_another_site(const struct request *r)
{
	struct slice site = header_trim(request_header(r, HEADER_FETCH_SITE));

	return (header_is(site, "cross-site") ||
		   header_is(site, "same-site")) &&
	       slice_is(request_header(r, HEADER_METHOD), "POST") &&
	       is_of_a_form(
		   header_trim(request_header(r, HEADER_CONTENT_TYPE)));
}

/*
 * Let somebody do everything, in insecure mode; whatever credentials
 * came are not looked at, as KurrentDB does it when it is insecure.
 */
static bool
let_anybody(struct request *r)
{
	struct slice admins = slice_str(IDENTITY_ADMINS);
	struct identity_parts parts = {.login = slice_str(IDENTITY_INSECURE),
	    .groups = &admins,
	    .ngroups = 1};

	return identity_new(&r->who, &parts) == ERR_OK ||
	       fail_with(r, ERR_NO_MEMORY);
}

bool
auth_check(struct request *r)
{
	if (r->poll.waited > 0)
		return check_again(r);
	r->account.number = EVENT_NUMBER_NONE;
	if (r->protocol->is_rpc &&
	    slice_is(request_header(r, HEADER_INSECURE), "1"))
		return let_anybody(r);
	/* A foreign page stays anonymous, even if it knows "changeit". */
	if (r->server->conf->sign_in == CONF_SIGN_IN_OFF &&
	    !projector_is_caller(r))
		return cross_site_detected(r) || let_anybody(r);
	if (!request_has(r, HEADER_AUTHORIZATION) && trusted_has_header(r))
		return trusted_sign_in(r) && screen_roles(r, false);
	if (!request_has(r, HEADER_AUTHORIZATION))
		return check_certificate(r);
	if (bearer_is_sent(r)) /* which no browser adds by itself */
		return bearer_sign_in(r) && fits_cluster(r) &&
		       screen_roles(r, false);
	if (is_sent_by_another_site(r))
		return fail_because(r, ERR_INVALID,
		    "A page on another site sent this request with "
		    "credentials. If that is intended, have it send "
		    "Content-Type: application/json.");
	return projector_is_caller(r) ? admit_projector(r, projector_sign_in(r))
				      : check_basic(r);
}

bool
auth_enter(struct request *r, struct slice login)
{
	struct attempt at = attempt_of(r, login);
	struct auth *auth = r->server->auth;
	int64_t wait_ms = login.n > 0 ? throttle_wait(auth->throttle, &at) : 0;

	if (login.n > 0 && !r->server->conf->passwords)
		return fail_because(r, ERR_UNAUTHENTICATED, NO_PASSWORDS);
	if (wait_ms > 0)
		return refuse_early(r, wait_ms);
	return checks_enter(auth->checks, NULL) == CHECKS_OPEN ||
	       fail_with(r, ERR_BUSY);
}

void
auth_leave(struct request *r, struct slice login, enum auth_outcome outcome)
{
	struct attempt at = attempt_of(r, login);
	struct auth *auth = r->server->auth;

	checks_leave(auth->checks, NULL);
	if (outcome == AUTH_PASSED)
		throttle_passed(auth->throttle, &at);
	if (outcome != AUTH_FAILED)
		return;
	throttle_failed(auth->throttle, &at);
	failed_sign_in_record(
	    r, &(struct failed_sign_in){.method = "password", .login = login});
}
