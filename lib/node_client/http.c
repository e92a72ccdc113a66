#include "config.h"

#include <curl/curl.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/net/http_client.h"
#include "lib/net/response_headers.h"
#include "lib/node_client/address.h"
#include "lib/node_client/http.h"
#include "lib/node_client/refusal.h"
#include "lib/node_client/token.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "lib/tls/local_node.h"

#define CONNECT_MS      5000L
#define SILENCE_SECONDS 60L /* a live feed says something every 15 */
#define REDIRECTS       5L
#define FIRST_WAIT_MS   100
#define MAX_WAIT_MS     5000
#define LONG_SILENCE_MS 7000 /* longer than a poll takes */
#define LAST_CHANCE_MS  8000 /* of silence, when it is to stop */

#define NO_CURL "cannot initialize libcurl"

/* Data and metadata have up to 64 MiB, and six times as much when escaped. */
#define MAX_LINE     ((size_t)1 << 30)
#define MAX_DOCUMENT ((size_t)64 << 20)

struct ctl_http {
	CURL *easy;
	CURLM *multi;                  /* keeps connections between transfers */
	char *urls[CTL_ADDRESS_NODES]; /* without a slash at their ends */
	size_t n, at;                  /* which of them is asked */
	size_t untried;                /* since the last wait */
	bool is_grpc, has_tls, has_login, has_token, is_guess;
	struct response_headers headers;
	struct ctl_progress progress;
	int64_t failing_since; /* clock_mono_ms(); 0: the last call went well */
	int64_t wait_ms;       /* before the next try */
	int64_t last_byte_ms;  /* of the response */
	bool has_given_up;     /* silent after a stop request: no more calls */
	atomic_bool is_cancelled; /* see ctl_http_cancel() */
};

/* A call while it is made. */
struct exchange {
	struct ctl_http *http;
	struct ctl_call *call;
	struct buf rest;     /* the beginning of a line */
	size_t nwhy;         /* bytes of a refusal in call->why */
	bool has_wrong_type; /* the response is not of call->type */
	char error[CURL_ERROR_SIZE];

	/* With call->more. */
	struct buf body;
	size_t sent;    /* of it */
	bool is_ending; /* nothing follows it */
	bool is_paused; /* until more of the response comes */
	bool has_news;  /* that may have happened */
};

/*
 * A CURLOPT_XFERINFOFUNCTION: 1 ends the call.  When it is to stop, a response
 * that is arriving is still read.
 */
static int
on_progress(void *arg, curl_off_t all, curl_off_t now, curl_off_t up_all,
    curl_off_t up_now)
{
	struct ctl_http *h = arg;
	char sentence[CTL_HTTP_WHY_SIZE];
	int64_t silent_ms;

	(void)all, (void)now, (void)up_all, (void)up_now;
	silent_ms = clock_mono_ms() - h->last_byte_ms;
	if (silent_ms > LONG_SILENCE_MS && ctl_progress_takes_long()) {
		snprintf(sentence, sizeof(sentence),
		    "%s has not responded for %d s", ctl_http_node(h),
		    (int)(silent_ms / 1000));
		ctl_progress_say(&h->progress, sentence);
	}
	if (!ctl_progress_is_to_stop())
		return 0;
	h->has_given_up = h->has_given_up || silent_ms > LAST_CHANCE_MS;
	return h->has_given_up;
}

static void
watch_progress(struct ctl_http *h)
{
	curl_easy_setopt(h->easy, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(h->easy, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(h->easy, CURLOPT_XFERINFODATA, h);
}

static void
set_nodes(struct ctl_http *h, const struct ctl_address *a)
{
	size_t n = a->url == NULL ? 0 : strlen(a->url);

	h->is_grpc = a->url == NULL;
	h->has_tls = a->has_tls;
	h->is_guess = a->is_guess;
	while (n > 0 && a->url[n - 1] == '/')
		n--;
	if (!h->is_grpc)
		h->urls[h->n++] = xstrndup(a->url, n);
	for (; h->is_grpc && h->n < a->n; h->n++)
		h->urls[h->n] = xasprintf(
		    "http%s://%s", a->has_tls ? "s" : "", a->nodes[h->n]);
}

static void
configure_tls(CURL *easy, const struct ctl_address *a)
{
	if (a->login != NULL) {
		curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
		curl_easy_setopt(easy, CURLOPT_USERNAME, a->login);
		curl_easy_setopt(easy, CURLOPT_PASSWORD, a->password);
	}
	if (a->authorities == NULL && a->local != NULL && a->local->tls != NULL)
		local_node_trust(easy, a->local);
	curl_easy_setopt(easy, CURLOPT_SSLCERT, a->certificate);
	curl_easy_setopt(easy, CURLOPT_SSLKEY, a->key);
}

struct ctl_http *
ctl_http_open(const struct ctl_address *a)
{
	struct ctl_http *h = xcalloc(1, sizeof(*h));

	set_nodes(h, a);
	h->easy = http_client_new(&(struct http_policy){.program = "rillctl",
	    .ca_file = a->authorities,
	    .trusts_any = a->trusts_any});
	curl_easy_setopt(h->easy, CURLOPT_DEFAULT_PROTOCOL, "http");
	curl_easy_setopt(h->easy, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(h->easy, CURLOPT_MAXREDIRS, REDIRECTS);
	curl_easy_setopt(h->easy, CURLOPT_POSTREDIR, (long)CURL_REDIR_POST_ALL);
	curl_easy_setopt(h->easy, CURLOPT_PATH_AS_IS, 1L);
	curl_easy_setopt(h->easy, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
	curl_easy_setopt(h->easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(h->easy, CURLOPT_LOW_SPEED_TIME, SILENCE_SECONDS);
	h->has_token = a->has_token;
	h->has_login = a->login != NULL || a->has_token;
	configure_tls(h->easy, a);
	watch_progress(h);
	return h;
}

struct ctl_http *
ctl_http_copy(const struct ctl_http *h)
{
	struct ctl_http *copy = xcalloc(1, sizeof(*copy));

	for (; copy->n < h->n; copy->n++)
		copy->urls[copy->n] = xstrdup(h->urls[copy->n]);
	copy->at = h->at;
	copy->is_grpc = h->is_grpc;
	copy->has_tls = h->has_tls;
	copy->has_login = h->has_login;
	copy->has_token = h->has_token;
	if ((copy->easy = curl_easy_duphandle(h->easy)) == NULL)
		exit(ctl_text_fail(EX_OSERR, NO_CURL));
	watch_progress(copy);
	return copy;
}

struct ctl_http *
ctl_http_copy_anonymous(const struct ctl_http *h)
{
	struct ctl_http *copy = ctl_http_copy(h);

	copy->has_login = copy->has_token = false;
	curl_easy_setopt(copy->easy, CURLOPT_XOAUTH2_BEARER, NULL);
	curl_easy_setopt(copy->easy, CURLOPT_USERNAME, NULL);
	curl_easy_setopt(copy->easy, CURLOPT_PASSWORD, NULL);
	curl_easy_setopt(copy->easy, CURLOPT_SSLCERT, NULL);
	curl_easy_setopt(copy->easy, CURLOPT_SSLKEY, NULL);
	return copy;
}

void
ctl_http_cancel(struct ctl_http *h)
{
	atomic_store(&h->is_cancelled, true);
}

void
ctl_http_close(struct ctl_http **h)
{
	if (*h == NULL)
		return;
	ctl_progress_end(&(*h)->progress);
	curl_easy_cleanup((*h)->easy);
	curl_multi_cleanup((*h)->multi);
	response_headers_fini(&(*h)->headers);
	while ((*h)->n > 0)
		free((*h)->urls[--(*h)->n]);
	free(*h);
	*h = NULL;
}

bool
ctl_http_is_grpc(const struct ctl_http *h)
{
	return h->is_grpc;
}

bool
ctl_http_has_several(const struct ctl_http *h)
{
	return h->n > 1;
}

const char *
ctl_http_node(const struct ctl_http *h)
{
	return h->is_grpc ? strrchr(h->urls[h->at], '/') + 1 : h->urls[h->at];
}

static long
status_of(struct ctl_http *h)
{
	long status = 0;

	curl_easy_getinfo(h->easy, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

/* Whether the response is of this type, whatever parameters it has. */
static bool
is_of_type(struct ctl_http *h, const char *wanted)
{
	const char *type = NULL;
	size_t n = strlen(wanted);

	curl_easy_getinfo(h->easy, CURLINFO_CONTENT_TYPE, &type);
	return type != NULL && strncasecmp(type, wanted, n) == 0 &&
	       (type[n] == '\0' || type[n] == ';' || type[n] == ' ');
}

/* Keep the beginning of what a refusal says. */
static void
keep_why(struct exchange *x, struct slice bytes)
{
	size_t space = sizeof(x->call->why) - 1 - x->nwhy;
	size_t n = MIN(bytes.n, space);

	memcpy(x->call->why + x->nwhy, bytes.p, n);
	x->nwhy += n;
	x->call->why[x->nwhy] = '\0';
}

/* Pass on the lines that have come to their end, and keep the rest. */
static bool
add_lines(struct exchange *x, struct slice bytes)
{
	const struct ctl_call *call = x->call;
	struct slice rest;

	x->rest.limit = MAX_LINE;
	buf_add_slice(&x->rest, bytes);
	if (buf_failed(&x->rest))
		return ctl_text_fail(
		    false, "out of memory: a line of the response is too long");
	if (slice_find(bytes, '\n') == bytes.n)
		return true;
	rest = buf_slice(&x->rest);
	while (slice_find(rest, '\n') < rest.n)
		if (!call->on_line(call->arg, slice_take(&rest, '\n')))
			return false;
	if (rest.n > 0)
		memmove(x->rest.p, rest.p, rest.n);
	x->rest.n = rest.n;
	return true;
}

static bool
add_to_body(struct exchange *x, struct slice bytes)
{
	if (x->call->on_line != NULL)
		return add_lines(x, bytes);
	if (x->call->text == NULL)
		return true;
	buf_add_slice(x->call->text, bytes);
	return !buf_failed(x->call->text);
}

/* A CURLOPT_WRITEFUNCTION, whose parameters are the library's to choose. */
static size_t
on_bytes(char *p, size_t size, size_t n, void *arg)
{
	struct exchange *x = arg;
	struct ctl_call *call = x->call;
	struct slice bytes = slice(p, size * n);

	x->http->last_byte_ms = clock_mono_ms();
	x->has_news = true;
	if (status_of(x->http) / 100 != 2) {
		keep_why(x, bytes);
		return bytes.n;
	}
	if (call->type != NULL && !is_of_type(x->http, call->type)) {
		x->has_wrong_type = true;
		return 0;
	}
	ctl_progress_end(&x->http->progress);
	x->http->wait_ms = FIRST_WAIT_MS;
	return add_to_body(x, bytes) ? bytes.n : 0;
}

/* A CURLOPT_READFUNCTION, for a call with "more". */
static size_t
give_bytes(char *p, size_t size, size_t room, void *arg)
{
	struct exchange *x = arg;
	size_t n;

	if (x->sent == x->body.n && !x->is_ending) {
		buf_reset(&x->body);
		x->sent = 0;
		x->has_news = false;
		x->is_ending = !x->call->more(x->call->arg, &x->body);
	}
	if (buf_failed(&x->body))
		return CURL_READFUNC_ABORT;
	if ((n = MIN(size * room, x->body.n - x->sent)) == 0) {
		x->is_paused = !x->is_ending;
		return x->is_paused ? CURL_READFUNC_PAUSE : 0;
	}
	memcpy(p, x->body.p + x->sent, n);
	x->sent += n;
	return n;
}

static void
set_body(struct ctl_http *h, struct exchange *x)
{
	const struct ctl_call *call = x->call;

	if (call->body.p == NULL && call->more == NULL) {
		curl_easy_setopt(h->easy, CURLOPT_HTTPGET, 1L);
		return;
	}
	curl_easy_setopt(h->easy, CURLOPT_POST, 1L);
	curl_easy_setopt(h->easy, CURLOPT_POSTFIELDS, call->body.p);
	curl_easy_setopt(h->easy, CURLOPT_POSTFIELDSIZE_LARGE,
	    call->more != NULL ? (curl_off_t)-1 : (curl_off_t)call->body.n);
	curl_easy_setopt(h->easy, CURLOPT_READFUNCTION, give_bytes);
	curl_easy_setopt(h->easy, CURLOPT_READDATA, x);
}

/* The headers of a call; the caller frees them. */
static struct curl_slist *
make_headers(const struct ctl_call *call)
{
	struct curl_slist *all = curl_slist_append(NULL, "Expect:");
	char *accept;
	size_t i;

	if (call->type != NULL) {
		accept = xasprintf("Accept: %s", call->type);
		all = curl_slist_append(all, accept);
		free(accept);
	}
	for (i = 0; i < CTL_HTTP_HEADERS && call->headers[i] != NULL; i++)
		all = curl_slist_append(all, call->headers[i]);
	return all;
}

/*
 * Without TLS gRPC begins with HTTP/2 at once.  libcurl 7.88 fails the second
 * request on such a connection, so each call has its own.
 */
static void
choose_version(struct ctl_http *h, const struct ctl_call *call)
{
	long is_bare = call->check != NULL && !h->has_tls;

	curl_easy_setopt(h->easy, CURLOPT_HTTP_VERSION,
	    is_bare ? (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE
		    : (long)CURL_HTTP_VERSION_2TLS);
	curl_easy_setopt(h->easy, CURLOPT_FRESH_CONNECT, is_bare);
	curl_easy_setopt(h->easy, CURLOPT_FORBID_REUSE, is_bare);
}

static bool
is_cut_off(const struct ctl_http *h)
{
	ctl_progress_look();
	return atomic_load(&h->is_cancelled) || ctl_progress_is_abandoned();
}

/*
 * If the server ends a call whose request is paused, libcurl 7.88 may drop the
 * response, and wait for nothing.
 */
static bool
has_socket(struct ctl_http *h)
{
	fd_set readable, writable, failed;
	int highest = -1;

	FD_ZERO(&readable);
	FD_ZERO(&writable);
	FD_ZERO(&failed);
	curl_multi_fdset(h->multi, &readable, &writable, &failed, &highest);
	return highest >= 0;
}

/*
 * Replaces curl_easy_perform().  Over HTTP/2, libcurl 7.88 may have the end of
 * a response in its own buffer and still wait for the socket, for up to a
 * second.  So a socket that has just fallen silent is polled with a backoff.
 * While a request is paused, only resuming it makes libcurl look there.
 */
static CURLcode
run_transfer(struct ctl_http *h, struct exchange *x)
{
	int running, ready, left, ms = 1;
	const CURLMsg *end;
	bool is_cut = false, is_lost = false;
	CURLcode code;

	if ((h->multi == NULL && (h->multi = curl_multi_init()) == NULL) ||
	    curl_multi_add_handle(h->multi, h->easy) != CURLM_OK)
		return CURLE_OUT_OF_MEMORY;
	while (!is_lost && !(is_cut = is_cut_off(h)) &&
	       curl_multi_perform(h->multi, &running) == CURLM_OK &&
	       running > 0) {
		if (x->is_paused && x->has_news) {
			x->is_paused = false;
			curl_easy_pause(h->easy, CURLPAUSE_CONT);
			continue;
		}
		if (curl_multi_poll(h->multi, NULL, 0, ms, &ready) != CURLM_OK)
			break;
		ms = ready > 0 ? 1 : MIN(2 * ms, CTL_PROGRESS_LOOK_MS);
		x->has_news = x->has_news || ready == 0;
		is_lost = x->is_paused && ready == 0 &&
			  ms >= CTL_PROGRESS_LOOK_MS && !has_socket(h);
	}
	end = curl_multi_info_read(h->multi, &left);
	code = end != NULL ? end->data.result
	       : is_lost   ? CURLE_HTTP2_STREAM
	       : is_cut    ? CURLE_ABORTED_BY_CALLBACK
			   : CURLE_OUT_OF_MEMORY;
	curl_multi_remove_handle(h->multi, h->easy);
	return code;
}

static CURLcode
perform(struct ctl_http *h, struct exchange *x)
{
	const struct ctl_call *call = x->call;
	char *url = xasprintf("%s%s", h->urls[h->at], call->path);
	struct curl_slist *headers = make_headers(call);
	CURLcode code;

	set_body(h, x);
	choose_version(h, call);
	curl_easy_setopt(h->easy, CURLOPT_TIMEOUT, call->seconds);
	curl_easy_setopt(h->easy, CURLOPT_CUSTOMREQUEST, call->method);
	curl_easy_setopt(h->easy, CURLOPT_URL, url);
	curl_easy_setopt(h->easy, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(h->easy, CURLOPT_WRITEFUNCTION, on_bytes);
	curl_easy_setopt(h->easy, CURLOPT_WRITEDATA, x);
	curl_easy_setopt(h->easy, CURLOPT_ERRORBUFFER, x->error);
	response_headers_collect(&h->headers, h->easy);
	h->last_byte_ms = clock_mono_ms();
	code = run_transfer(h, x);
	curl_easy_setopt(h->easy, CURLOPT_ERRORBUFFER, NULL);
	curl_easy_setopt(h->easy, CURLOPT_HTTPHEADER, NULL);
	curl_slist_free_all(headers);
	free(url);
	return code;
}

static enum ctl_http_cause
cause_of(struct ctl_http *h, CURLcode code)
{
	curl_off_t connected_us = 0;

	curl_easy_getinfo(h->easy, CURLINFO_CONNECT_TIME_T, &connected_us);
	if (code == CURLE_COULDNT_RESOLVE_HOST)
		return CTL_HTTP_NO_HOST;
	if (code == CURLE_COULDNT_CONNECT ||
	    (code == CURLE_OPERATION_TIMEDOUT && connected_us == 0))
		return CTL_HTTP_NO_PORT;
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		return CTL_HTTP_UNTRUSTED;
	return code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CERTPROBLEM
		   ? CTL_HTTP_BAD_FILE
		   : CTL_HTTP_OTHER;
}

/*
 * A node that goes down breaks off a handshake as well, and its name may be
 * gone meanwhile.  A cluster may list its nodes by addresses that their
 * certificates do not have: then those that the user has named are left.
 */
static bool
is_transient(const struct ctl_http *h, CURLcode code)
{
	return code == CURLE_COULDNT_CONNECT || code == CURLE_GOT_NOTHING ||
	       code == CURLE_PARTIAL_FILE || code == CURLE_RECV_ERROR ||
	       code == CURLE_SEND_ERROR || code == CURLE_OPERATION_TIMEDOUT ||
	       code == CURLE_HTTP2 || code == CURLE_HTTP2_STREAM ||
	       (h->is_grpc && (code == CURLE_SSL_CONNECT_ERROR ||
				  code == CURLE_COULDNT_RESOLVE_HOST)) ||
	       (h->n > 1 && code == CURLE_PEER_FAILED_VERIFICATION);
}

static const char *
advice_on(const struct ctl_http *h, enum ctl_http_cause cause)
{
	if (cause == CTL_HTTP_NO_PORT && h->is_guess)
		return "; start a node with \"rill DIR\", or name one with "
		       "--url http://HOST:PORT";
	return cause == CTL_HTTP_UNTRUSTED && !h->is_grpc
		   ? "; use --cacert to trust its certificate authority"
		   : "";
}

/* There was no complete response. */
static enum err
explain_failure(struct exchange *x, CURLcode code)
{
	struct ctl_call *call = x->call;

	if (x->has_wrong_type) {
		snprintf(call->why, sizeof(call->why),
		    "%s responds, but it is not a Rill node",
		    ctl_http_node(x->http));
		return ERR_UNAVAILABLE;
	}
	if (code == CURLE_WRITE_ERROR)
		return ERR_IO;
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return ERR_UNAVAILABLE; /* whoever ended it knows why */
	call->is_transient = is_transient(x->http, code);
	call->cause = cause_of(x->http, code);
	snprintf(call->why, sizeof(call->why), "%s: %s%s",
	    ctl_http_node(x->http),
	    x->error[0] != '\0' ? x->error : curl_easy_strerror(code),
	    advice_on(x->http, call->cause));
	return ERR_UNAVAILABLE;
}

static enum err
err_of_status(struct ctl_http *h, long status)
{
	if (status == 401)
		return ERR_DENIED;
	if (status == 404)
		return ERR_NO_STREAM;
	if (status == 410)
		return ERR_DELETED;
	if (status == 413)
		return ERR_TOO_LARGE;
	if (status == 400 && ctl_http_header(h, "ES-CurrentVersion") != NULL)
		return ERR_WRONG_VERSION;
	return status / 100 == 4 ? ERR_INVALID : ERR_UNAVAILABLE;
}

/* What is wrong with a consumer group or an index stands in a document. */
static bool
parse_reason(struct ctl_call *call)
{
	json_t *document = json_loads(call->why, 0, NULL);
	const char *reason = object_text(document,
	    json_object_get(document, "code") != NULL ? "message" : "reason");
	const bool has_reason = reason[0] != '\0';

	if (has_reason)
		snprintf(call->why, sizeof(call->why), "%s", reason);
	json_decref(document);
	return has_reason;
}

/* A node says what is wrong in text/plain; others have pages for browsers. */
static void
shorten_why(struct exchange *x)
{
	struct ctl_call *call = x->call;
	char *end;

	if (is_of_type(x->http, "application/json") && parse_reason(call))
		return;
	while (x->nwhy > 0 && strchr("\r\n ", call->why[x->nwhy - 1]) != NULL)
		call->why[--x->nwhy] = '\0';
	if ((end = strpbrk(call->why, "\r\n")) != NULL)
		*end = '\0';
	if (call->why[0] == '\0' || !is_of_type(x->http, "text/plain"))
		snprintf(call->why, sizeof(call->why), "%s returned %ld: %s",
		    ctl_http_node(x->http), call->status,
		    ctl_refusal_meaning(call->status));
}

/* Where the last response came from, if that is another server; else NULL. */
static const char *
sent_to(struct ctl_http *h)
{
	const char *url = NULL;

	curl_easy_getinfo(h->easy, CURLINFO_EFFECTIVE_URL, &url);
	return url != NULL && !slice_starts(slice_str(url), h->urls[h->at])
		   ? url
		   : NULL;
}

static enum err
explain_refusal(struct exchange *x)
{
	struct ctl_call *call = x->call;
	const char *elsewhere;
	size_t n;

	call->is_transient = call->status / 100 == 5 || call->status == 408;
	shorten_why(x);
	if (call->status == 404 &&
	    strstr(call->why, CONF_ROUTE_IS_OFF ": /") != NULL)
		return ERR_NO_ROUTE;
	n = strlen(call->why);
	if (call->status == 401 && !x->http->has_login)
		snprintf(call->why + n, sizeof(call->why) - n,
		    "%s Sign in with --user.",
		    call->why[n - 1] == '.' ? "" : ".");
	else if (call->status == 401 && (elsewhere = sent_to(x->http)) != NULL)
		snprintf(call->why, sizeof(call->why),
		    "%s redirects to %s, and the password is not sent there; "
		    "use that address.",
		    ctl_http_node(x->http), elsewhere);
	return err_of_status(x->http, call->status);
}

static enum err
call_once(struct ctl_http *h, struct ctl_call *call)
{
	struct exchange x = {.http = h, .call = call};
	CURLcode code;
	enum err e = ERR_OK;

	call->cause = CTL_HTTP_OTHER;
	call->is_transient = false;
	call->why[0] = '\0';
	call->status = 0;
	if (call->text != NULL)
		buf_reset(call->text);
	if (h->has_given_up || is_cut_off(h))
		return ERR_UNAVAILABLE;
	code = perform(h, &x);
	buf_fini(&x.rest);
	buf_fini(&x.body);
	call->status = status_of(h);
	if (code != CURLE_OK)
		e = explain_failure(&x, code);
	else if (call->status / 100 != 2)
		e = explain_refusal(&x);
	if (call->check != NULL)
		e = call->check(h, call, e);
	if (e == ERR_OK)
		ctl_http_record_success(h);
	return e;
}

static bool
was_token_refused(struct ctl_http *h, const struct ctl_call *call)
{
	const char *challenge = ctl_http_header(h, "WWW-Authenticate");

	return call->status == 401 && challenge != NULL &&
	       strstr(challenge, "invalid_token") != NULL;
}

/* libcurl sends the token to no other host after a redirect. */
static enum err
call_with_token(struct ctl_http *h, struct ctl_call *call, const char *token)
{
	curl_easy_setopt(h->easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	curl_easy_setopt(h->easy, CURLOPT_XOAUTH2_BEARER, token);
	return call_once(h, call);
}

enum err
ctl_http_call(struct ctl_http *h, struct ctl_call *call)
{
	char *token, *renewed = NULL;
	enum err e;

	if (!h->has_token)
		return call_once(h, call);
	token = ctl_token_get(NULL);
	e = call_with_token(h, call, token);
	if (was_token_refused(h, call) &&
	    strcmp(renewed = ctl_token_get(token), token) != 0)
		e = call_with_token(h, call, renewed);
	free(renewed);
	free(token);
	return e;
}

void
ctl_http_record_success(struct ctl_http *h)
{
	h->failing_since = 0;
	ctl_progress_end(&h->progress);
}

void
ctl_http_report_retry(struct ctl_http *h, const struct ctl_call *call)
{
	char *sentence = xasprintf("%s; trying again", call->why);

	ctl_progress_say(&h->progress, sentence);
	free(sentence);
}

/* False: it is to stop. */
static bool
wait_to_retry(const struct ctl_http *h)
{
	int64_t left;

	for (left = h->wait_ms; left > 0; left -= CTL_PROGRESS_LOOK_MS)
		if (!ctl_progress_sleep(MIN(left, CTL_PROGRESS_LOOK_MS)) ||
		    is_cut_off(h))
			return false;
	return true;
}

bool
ctl_http_retry(
    struct ctl_http *h, const struct ctl_call *call, int64_t timeout_ms)
{
	int64_t now = clock_mono_ms();

	if (timeout_ms == CTL_HTTP_ONCE)
		return false;
	if (h->failing_since == 0) {
		h->failing_since = now;
		h->wait_ms = FIRST_WAIT_MS;
		h->untried = h->n - 1;
	}
	if (call->is_transient && h->untried > 0 &&
	    !atomic_load(&h->is_cancelled)) {
		h->at = (h->at + 1) % h->n;
		h->untried--;
		return true;
	}
	if (!call->is_transient || atomic_load(&h->is_cancelled) ||
	    (timeout_ms >= 0 &&
		now + h->wait_ms - h->failing_since > timeout_ms)) {
		ctl_progress_end(&h->progress);
		h->untried = h->n - 1; /* for the next request */
		return false;
	}
	ctl_http_report_retry(h, call);
	if (!wait_to_retry(h))
		return false;
	if ((h->wait_ms *= 2) > MAX_WAIT_MS)
		h->wait_ms = MAX_WAIT_MS;
	h->at = (h->at + 1) % h->n;
	h->untried = h->n - 1;
	return true;
}

enum err
ctl_http_document(struct ctl_http *h, struct ctl_call *call, int64_t timeout_ms,
    json_t **document)
{
	struct buf text = {.limit = MAX_DOCUMENT};
	enum err e;

	call->text = &text;
	do
		e = ctl_http_call(h, call);
	while (e != ERR_OK && ctl_http_retry(h, call, timeout_ms));
	*document =
	    json_loadb(text.p, text.n, JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
	if (e == ERR_OK && *document == NULL &&
	    (text.n > 0 || buf_failed(&text)))
		e = ERR_IO;
	buf_fini(&text);
	call->text = NULL;
	return e;
}

const char *
ctl_http_header(struct ctl_http *h, const char *name)
{
	return response_headers_find(&h->headers, name);
}

char *
ctl_http_escape(struct slice name)
{
	char *escaped =
	    name.n == 0 ? NULL : curl_easy_escape(NULL, name.p, (int)name.n);
	char *copy = xstrdup(escaped == NULL ? "" : escaped);

	curl_free(escaped);
	return copy;
}

char *
ctl_http_stream(struct slice name, const char *fmt, ...)
{
	char *escaped = ctl_http_escape(name), *below, *path;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&below, fmt, ap) < 0)
		abort(); /* as xasprintf() would */
	va_end(ap);
	path = xasprintf("/streams/%s%s", escaped, below);
	free(below);
	free(escaped);
	return path;
}

void
ctl_http_complain(const struct ctl_call *call)
{
	if (call->why[0] != '\0')
		ctl_text_complain(call->why);
}

int
ctl_http_exit(enum err e)
{
	if (e == ERR_OK)
		return EX_OK;
	if (e == ERR_NO_STREAM || e == ERR_DELETED)
		return EX_NOINPUT;
	if (e == ERR_WRONG_VERSION)
		return EX_CANTCREAT;
	if (e == ERR_DENIED)
		return EX_NOPERM;
	if (e == ERR_INVALID || e == ERR_TOO_LARGE)
		return EX_DATAERR;
	return e == ERR_IO ? EX_IOERR : EX_UNAVAILABLE;
}
