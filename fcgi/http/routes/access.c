/*
 * access - /streams/<name>/access and /access: who may do what, and why.
 */
#include "config.h"

#include <jansson.h>

#include "fcgi/auth/auth.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/access_report.h"
#include "fcgi/service/accounts.h"
#include "fcgi/service/consistent_read.h"
#include "lib/encoding.h"
#include "lib/identity.h"
#include "lib/jose/jwt.h"
#include "store/access/access.h"
#include "store/events/name.h"
#include "store/events/page.h"

struct context {
	struct request *request;
	struct read_options options;
	struct rights rights;
};

/* What decides, as "from" names it. */
static const char *const sources[] = {[ACCESS_BUILT_IN] = "default",
    [ACCESS_OF_KIND] = "$settings",
    [ACCESS_OF_CATEGORY] = "$categoryAcl",
    [ACCESS_OF_TAG_KEY] = "$tagAcl",
    [ACCESS_OF_STREAM] = "$acl",
    [ACCESS_OF_POLICY] = "$policies",
    [ACCESS_SERVER] = "server",
    [ACCESS_NOBODY] = "server"};

static enum err
read_rights(struct txn *tx, void *arg)
{
	struct context *s = arg;
	struct request *r = s->request;

	page_reset(r->page);
	return rights_read(tx, &s->rights, r->page);
}

static void
print_policy(struct json_out *o, const struct access_reason *right)
{
	if (right->policy.n > 0)
		json_out_string_member(o, "policy", right->policy);
	if (right->prefix.n > 0)
		json_out_string_member(o, "startsWith", right->prefix);
}

static void
print_rule(struct json_out *o, const struct access_reason *right)
{
	json_out_name(o, "roles");
	buf_add_slice(
	    o->buf, right->roles.n > 0 ? right->roles : slice_str("[]"));
	json_out_plain_member(o, "from", slice_str(sources[right->source]));
}

static void
print_rights(struct request *r, const struct rights *rights)
{
	struct json_out o = {.buf = &r->reply.body};
	int i;

	json_out_open(&o, '{');
	json_out_string_member(&o, "streamId", rights->stream);
	json_out_open_member(&o, "rights", '[');
	for (i = 0; i < RIGHTS; i++) {
		json_out_open_item(&o, '{');
		json_out_plain_member(&o, "right", slice_str(rights_names[i]));
		print_rule(&o, &rights->reasons[i]);
		print_policy(&o, &rights->reasons[i]);
		json_out_bool_member(
		    &o, "isYours", rights->reasons[i].is_granted);
		json_out_close(&o, '}');
	}
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

static bool
find_rights(struct context *s)
{
	struct consistent_read read = {
	    .options = &s->options, .body = read_rights, .arg = s};
	const char *why = "This is a metastream; its permissions are the $mr "
			  "and $mw of the stream it describes.";

	if (name_is_meta(s->rights.stream) ||
	    !name_check(s->rights.stream, &why))
		return fail_because(s->request, ERR_INVALID, why);
	return read_or_fail(s->request, &read);
}

static void
serve_rights(struct request *r)
{
	struct context s = {
	    .request = r, .rights = {.who = r->who, .stream = r->args[0]}};

	if (!options_for_read(r, &s.options) || !find_rights(&s))
		return;
	if (!s.rights.reasons[RIGHTS_READ_METADATA].is_granted) {
		read_fail(r, ERR_DENIED);
		return;
	}
	caching_never(r);
	print_rights(r, &s.rights);
}

/* Whom a question is about. */
struct subject {
	struct identity *who;
	struct buf refusal; /* a sentence, if they cannot sign in */
};

static bool
find_account_subject(struct request *r, struct slice login, struct subject *s)
{
	struct account *a = NULL;
	enum err e;

	if (!accounts_read(r, login, &a))
		return false;
	if (a->is_disabled)
		buf_add_str(&s->refusal, "The account is disabled.");
	e = account_identity(a, &s->who);
	account_free(&a);
	return e == ERR_OK || fail_with(r, e);
}

static bool
find_subject(struct request *r, const json_t *question, struct subject *s)
{
	const bool has_account = json_object_get(question, "account") != NULL;
	const bool has_token = json_object_get(question, "token") != NULL;
	struct token_result result;
	enum err e;

	if (json_object_size(question) != 1U + (has_account || has_token))
		return fail_because(r, ERR_INVALID,
		    "The body must be an object with \"stream\", and "
		    "optionally either \"account\" or \"token\".");
	if (!has_account && !has_token) {
		s->who = identity_keep(r->who);
		return true;
	}
	if (!identity_is_admin(r->who))
		return fail_because(r, ERR_DENIED,
		    "Only members of $admins can ask about someone else.");
	if (has_account)
		return find_account_subject(
		    r, slice_str(jwt_text(question, "account")), s);
	if (tokens_verify(r->server->tokens,
		slice_trim(slice_str(jwt_text(question, "token"))),
		&result) != ERR_OK)
		tokens_print_refusal(&s->refusal, &result.refusal);
	else if ((e = auth_screen_token(r, &result)) != ERR_OK)
		return fail_with(r, e);
	s->who = result.who;
	return true;
}

static void
print_subject(struct json_out *o, const struct identity *who)
{
	struct slice group;
	size_t i;

	json_out_string_member(o, "user", identity_login(who));
	json_out_open_member(o, "groups", '[');
	for (i = 1; identity_role(who, i, &group); i++) {
		json_out_item(o);
		json_out_string(o, group);
	}
	json_out_close(o, ']');
}

static void
print_decision(struct json_out *o, const struct access_report *report,
    int right, struct slice refusal)
{
	const struct access_reason *reason = &report->rights->reasons[right];
	struct buf sentence = {0};

	json_out_open_item(o, '{');
	json_out_plain_member(
	    o, "action", slice_str(access_report_actions[right]));
	json_out_bool_member(
	    o, "allowed", refusal.n == 0 && reason->is_granted);
	if (refusal.n > 0) {
		buf_add_slice(&sentence, refusal);
	} else {
		if (report->shows_lists)
			print_rule(o, reason);
		print_policy(o, reason);
		access_report_print(&sentence, report, right);
	}
	json_out_string_member(o, "reason", buf_slice(&sentence));
	buf_fini_part(&sentence, o->buf);
	json_out_close(o, '}');
}

static void
answer_question(
    struct request *r, struct slice stream, const struct subject *subject)
{
	struct context s = {.request = r,
	    .options.min_position = -1,
	    .rights = {.who = subject->who, .stream = stream}};
	struct access_report report = {.rights = &s.rights};
	struct json_out o = {.buf = &r->reply.body};
	int i;

	if (!find_rights(&s))
		return;
	report.shows_lists = identity_is_admin(r->who) ||
			     s.rights.reasons[RIGHTS_READ_METADATA].is_granted;
	r->http->content_type = media_content_type(r->http->wanted);
	json_out_open(&o, '{');
	json_out_string_member(&o, "stream", stream);
	print_subject(&o, subject->who);
	json_out_open_member(&o, "decisions", '[');
	for (i = 0; i < RIGHTS; i++)
		print_decision(&o, &report, i, buf_slice(&subject->refusal));
	json_out_close(&o, ']');
	json_out_close(&o, '}');
}

static void
explain_access(struct request *r)
{
	struct subject subject = {.who = NULL};
	json_t *question;

	if (!http_read_body(r, 4 * JWT_MAX_BYTES))
		return;
	question = jwt_parse_object(encoding_skip_bom(buf_slice(&r->body)));
	if (find_subject(r, question, &subject))
		answer_question(
		    r, slice_str(jwt_text(question, "stream")), &subject);
	r->failure.login = slice(NULL, 0); /* it was in the question */
	buf_fini_part(&subject.refusal, &r->reply.body);
	identity_free(&subject.who);
	json_decref(question);
}

const struct resource http_access_routes[] = {
    {"/access", CALLERS_USUAL, "POST, OPTIONS",
	{POST(&media_json, &media_json, explain_access)}},
    {"/streams/*/access", CALLERS_STREAMS, "GET, OPTIONS",
	{GET(&media_json, serve_rights)}},
    {.path = NULL},
};
