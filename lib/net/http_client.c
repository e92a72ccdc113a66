#include "config.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "lib/logging/log.h"
#include "lib/net/http_client.h"

static pthread_once_t once = PTHREAD_ONCE_INIT;

static void
require_success(bool is_done)
{
	if (is_done)
		return;
	log_error("http", "cannot initialize libcurl");
	abort();
}

static void
init_library(void)
{
	require_success(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
}

/* A CURLOPT_WRITEFUNCTION. */
static size_t
add_to_body(char *bytes, size_t size, size_t n, void *body)
{
	if (body == NULL)
		return size * n;
	buf_add(body, bytes, size * n);
	return buf_failed(body) ? 0 : size * n;
}

void
http_client_collect(CURL *h, struct buf *body)
{
	curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, add_to_body);
	curl_easy_setopt(h, CURLOPT_WRITEDATA, body);
}

static void
set_trust(CURL *h, const struct http_policy *p)
{
	if (p->ca_file != NULL && p->ca_file[0] != '\0') {
		curl_easy_setopt(h, CURLOPT_CAINFO, p->ca_file);
		if (p->only_ca_file)
			curl_easy_setopt(h, CURLOPT_CAPATH, NULL);
	}
	if (p->trusts_any) {
		curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 0L);
	}
}

void
http_client_reset(CURL *h, const struct http_policy *p)
{
	char agent[64];

	snprintf(agent, sizeof(agent), "%s/" PACKAGE_VERSION,
	    p->program != NULL ? p->program : "rill");
	curl_easy_reset(h);
	curl_easy_setopt(h, CURLOPT_USERAGENT, agent);
	/* Otherwise libcurl uses SIGALRM, and ignores SIGPIPE during a call. */
	curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(h, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(h, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
	if (!p->uses_proxy)
		curl_easy_setopt(h, CURLOPT_PROXY, "");
	set_trust(h, p);
	http_client_collect(h, NULL);
}

CURL *
http_client_new(const struct http_policy *p)
{
	CURL *h;

	pthread_once(&once, init_library);
	h = curl_easy_init();
	require_success(h != NULL);
	http_client_reset(h, p);
	return h;
}

CURLM *
http_client_new_multi(void)
{
	CURLM *multi;

	pthread_once(&once, init_library);
	multi = curl_multi_init();
	require_success(multi != NULL);
	return multi;
}
