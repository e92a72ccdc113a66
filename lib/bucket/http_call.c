#include "config.h"

#include <ctype.h>
#include <libxml/parser.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_signature.h"
#include "lib/bucket/http_call.h"
#include "lib/clock.h"
#include "lib/net/http_client.h"

#define CONNECT_MS    5000L
#define LOCAL_MS      2000L
#define STALL_SECONDS 15L
#define STALL_BYTES   1000L /* a second */
#define MIN_SKEW_S    60
#define BUFFER_BYTES  (256L << 10)

void
http_session_fini(struct http_session *s)
{
	curl_easy_cleanup(s->curl);
	response_headers_fini(&s->headers);
}

void
http_call_add_header(struct http_call *c, const char *name, const char *value)
{
	char *line = xasprintf("%s: %s", name, value);

	line[strcspn(line, "\r\n")] = '\0';
	/* A request that lost its condition would overwrite an object. */
	if ((c->headers = curl_slist_append(c->headers, line)) == NULL)
		abort();
	free(line);
}

static int
on_progress(
    void *bucket, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	(void)a;
	(void)b;
	(void)c;
	(void)d;
	return bucket_proceed(bucket) != ERR_OK;
}

static void
set_transport(const struct http_call *c, struct bucket *b)
{
	CURL *h = c->session->curl;

	http_client_reset(h, &(struct http_policy){.uses_proxy = !c->is_local,
				 .ca_file = getenv("AWS_CA_BUNDLE")});
	curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
	curl_easy_setopt(h, CURLOPT_LOW_SPEED_LIMIT, STALL_BYTES);
	curl_easy_setopt(h, CURLOPT_LOW_SPEED_TIME, STALL_SECONDS);
	curl_easy_setopt(h, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
	curl_easy_setopt(h, CURLOPT_UPLOAD_BUFFERSIZE, BUFFER_BYTES);
	curl_easy_setopt(h, CURLOPT_EXPECT_100_TIMEOUT_MS, 1L);
	curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(h, CURLOPT_XFERINFODATA, b);
	if (c->is_local)
		curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, LOCAL_MS);
}

static enum err
transfer(struct http_call *c, struct bucket *b)
{
	char detail[CURL_ERROR_SIZE] = "";
	CURL *h = c->session->curl;
	CURLcode code;

	buf_reset(c->response);
	set_transport(c, b);
	if (c->body.p != NULL) {
		curl_easy_setopt(
		    h, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)c->body.n);
		curl_easy_setopt(h, CURLOPT_POSTFIELDS, c->body.p);
	}
	curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, c->method);
	curl_easy_setopt(h, CURLOPT_URL, c->url);
	curl_easy_setopt(h, CURLOPT_HTTPHEADER, c->headers);
	http_client_collect(h, c->response);
	response_headers_collect(&c->session->headers, h);
	curl_easy_setopt(h, CURLOPT_ERRORBUFFER, detail);
	code = curl_easy_perform(h);
	curl_easy_setopt(h, CURLOPT_ERRORBUFFER, NULL);
	curl_easy_getinfo(h, CURLINFO_RESPONSE_CODE, &c->status);
	if (code == CURLE_OK || code == CURLE_ABORTED_BY_CALLBACK)
		return code == CURLE_OK ? ERR_OK : ERR_UNAVAILABLE;
	if (buf_failed(c->response))
		return bucket_fail(b, buf_error(c->response),
		    "%s %s: the response is too large.", c->method, c->url);
	return bucket_fail(b, ERR_BUSY, "%s %s: %s.", c->method, c->url,
	    detail[0] != '\0' ? detail : curl_easy_strerror(code));
}

static time_t
own_time(void)
{
	return (time_t)(clock_now_ticks() / CLOCK_TICKS_PER_S);
}

enum err
http_call_run(struct http_call *c, struct bucket *b)
{
	enum err e = c->signer == NULL
			 ? ERR_OK
			 : aws_signature_add(c, own_time() + b->skew_s);

	e = e == ERR_OK
		? transfer(c, b)
		: bucket_fail(b, e, "There is no memory for a request.");
	curl_slist_free_all(c->headers);
	c->headers = NULL;
	return e;
}

/* STS has no code of its own for a signature from another time. */
bool
http_call_follow_clock(
    const struct http_call *c, struct bucket *b, const xmlNode *error)
{
	const struct slice code = slice_str(xml_child_text(error, "Code"));
	time_t now = curl_getdate(http_call_header(c->session, "Date"), NULL);
	int64_t ticks;

	if (clock_parse(&ticks, slice_str(xml_child_text(error, "ServerTime"))))
		now = (time_t)(ticks / CLOCK_TICKS_PER_S);
	if (now <= 0 || llabs(now - own_time() - b->skew_s) < MIN_SKEW_S ||
	    !(slice_is(code, "RequestTimeTooSkewed") ||
		slice_is(code, "RequestExpired") ||
		slice_is(code, "SignatureDoesNotMatch")))
		return false;
	b->skew_s = now - own_time();
	return true;
}

const char *
http_call_header(const struct http_session *s, const char *name)
{
	const char *value = response_headers_find(&s->headers, name);

	return value != NULL ? value : "";
}

void
http_call_escape(struct buf *out, const char *text, const char *kept)
{
	for (; *text != '\0'; text++)
		if (isalnum((unsigned char)*text) ||
		    strchr("-._~", *text) != NULL ||
		    strchr(kept, *text) != NULL)
			buf_add_char(out, *text);
		else
			buf_printf(
			    out, "%%%02X", (unsigned int)(unsigned char)*text);
}

xmlDoc *
http_call_xml(struct slice text)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, xmlInitParser);
	if (text.n == 0 || text.n > INT_MAX)
		return NULL;
	return xmlReadMemory(text.p, (int)text.n, NULL, NULL,
	    XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING |
		XML_PARSE_NOCDATA);
}

bool
xml_is(const xmlNode *node, const char *name)
{
	return node != NULL && node->type == XML_ELEMENT_NODE &&
	       strcmp((const char *)node->name, name) == 0;
}

const xmlNode *
xml_child(const xmlNode *parent, const char *name)
{
	const xmlNode *node = parent == NULL ? NULL : parent->children;

	while (node != NULL && !xml_is(node, name))
		node = node->next;
	return node;
}

const char *
xml_child_text(const xmlNode *parent, const char *name)
{
	const xmlNode *node = xml_child(parent, name);

	if (node == NULL || node->children == NULL ||
	    node->children->type != XML_TEXT_NODE)
		return "";
	return (const char *)node->children->content;
}
