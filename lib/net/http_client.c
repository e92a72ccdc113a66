#include "config.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "lib/logging/log.h"
#include "lib/net/host_roots.h"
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

/* libcurl takes only one file.  If ca_file is bad, it is left to say so. */
static void
add_host_file(CURL *h, const char *ca_file, const char *host_file)
{
	struct buf pem = {0};

	if (host_roots_append(&pem, ca_file) &&
	    host_roots_append(&pem, host_file) && !buf_failed(&pem))
		curl_easy_setopt(h, CURLOPT_CAINFO_BLOB,
		    (&(struct curl_blob){pem.p, pem.n, CURL_BLOB_COPY}));
	buf_fini(&pem);
}

static void
set_trust(CURL *h, const struct http_policy *p)
{
	const struct host_roots *host = host_roots_find();

	/* If there are none, libcurl's error names the file that it expects. */
	if (host->file != NULL || host->folders != NULL) {
		curl_easy_setopt(h, CURLOPT_CAINFO, host->file);
		curl_easy_setopt(h, CURLOPT_CAPATH, host->folders);
	}
	if (p->ca_file != NULL && p->ca_file[0] != '\0') {
		curl_easy_setopt(h, CURLOPT_CAINFO, p->ca_file);
		if (p->only_ca_file)
			curl_easy_setopt(h, CURLOPT_CAPATH, NULL);
		else if (host->file != NULL && !host->is_file_in_folders)
			add_host_file(h, p->ca_file, host->file);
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
