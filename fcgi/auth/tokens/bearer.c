#include "config.h"

#include "fcgi/auth/failed_sign_in.h"
#include "fcgi/auth/tokens/bearer.h"
#include "fcgi/auth/tokens/tokens.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/header.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"

#define SCHEME "Bearer "

bool
bearer_is_sent(const struct request *r)
{
	return header_starts(request_header(r, HEADER_AUTHORIZATION), SCHEME);
}

/* route.c logs the failures of the server. */
static bool
refuse_token(struct request *r, enum err e, const struct token_refusal *why)
{
	struct buf *sentence = &r->failure.sentence;
	char from[ADDRESS_TEXT_SIZE];
	struct address address;

	fail_because(r, e, NULL);
	tokens_print_refusal(sentence, why);
	r->failure.is_about_token = true;
	if (failure_is_servers(e) ||
	    !refusals_admit(r->server->refusals, slice_str(why->reason)))
		return false;
	client_address(r, &address);
	address_print(from, &address);
	log_warn("tokens", "from=%s %.*s", from, (int)sentence->n, sentence->p);
	return false;
}

bool
bearer_sign_in(struct request *r)
{
	const struct slice token = header_trim(slice_from(
	    request_header(r, HEADER_AUTHORIZATION), strlen(SCHEME)));
	struct token_result result;
	const enum err e = tokens_verify(r->server->tokens, token, &result);

	request_wipe_header(r, HEADER_AUTHORIZATION);
	if (e == ERR_UNAUTHENTICATED)
		failed_sign_in_record(
		    r, &(struct failed_sign_in){
			   .method = "token", .reason = result.refusal.reason});
	if (e != ERR_OK)
		return refuse_token(r, e, &result.refusal);
	r->who = result.who;
	r->token = result.mark;
	return true;
}

bool
bearer_holds(struct request *r)
{
	struct token_refusal why;

	return tokens_confirm(r->server->tokens, &r->token, &why) ||
	       refuse_token(r, ERR_UNAUTHENTICATED, &why);
}
