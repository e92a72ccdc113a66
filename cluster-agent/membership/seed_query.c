#include "config.h"

#include <curl/curl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/membership/seed_query.h"
#include "lib/alloc.h"
#include "lib/buf.h"

#define TIMEOUT_MS     2000
#define MAX_BODY_BYTES ((size_t)64 << 10)

struct info_request {
	struct seed_query *query;
	CURL *easy;
	struct curl_slist *connect_to, *headers;
	struct buf body;
};

static size_t
collect_info(char *bytes, size_t size, size_t n, void *arg)
{
	struct buf *body = arg;

	if (size * n > MAX_BODY_BYTES - body->n)
		return 0;
	buf_add(body, bytes, size * n);
	return buf_failed(body) ? 0 : size * n;
}

static void
fail_query(struct seed_query *q, const char *why)
{
	q->is_found = false;
	snprintf(
	    q->result, sizeof(q->result), "/info at %s: %s", q->address, why);
}

/* The URL has the seed's name, in case the node only serves certain hosts. */
static void
begin_query(struct info_request *r, CURLM *multi, const char *url)
{
	char *route = xasprintf("::%s", r->query->address);

	fail_query(r->query, "libcurl cannot make the request");
	r->connect_to = curl_slist_append(NULL, route);
	r->headers = curl_slist_append(NULL, "Accept: application/json");
	free(route);
	if (r->connect_to == NULL || (r->easy = curl_easy_init()) == NULL)
		return;
	curl_easy_setopt(r->easy, CURLOPT_URL, url);
	curl_easy_setopt(r->easy, CURLOPT_CONNECT_TO, r->connect_to);
	curl_easy_setopt(r->easy, CURLOPT_HTTPHEADER, r->headers);
	curl_easy_setopt(r->easy, CURLOPT_PROXY, "");
	curl_easy_setopt(
	    r->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(r->easy, CURLOPT_SSL_VERIFYPEER, 0L);
	curl_easy_setopt(r->easy, CURLOPT_SSL_VERIFYHOST, 0L);
	curl_easy_setopt(r->easy, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(r->easy, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS);
	curl_easy_setopt(r->easy, CURLOPT_WRITEFUNCTION, collect_info);
	curl_easy_setopt(r->easy, CURLOPT_WRITEDATA, &r->body);
	curl_easy_setopt(r->easy, CURLOPT_PRIVATE, r);
	curl_multi_add_handle(multi, r->easy);
}

static void
read_replication(struct seed_query *q, struct slice body)
{
	json_t *info = json_loadb(body.p, body.n, 0, NULL);
	const char *at =
	    json_string_value(json_object_get(info, "replication"));

	q->is_found =
	    at != NULL && strlen(at) <= CONF_TEXT_MAX && conf_is_address(at);
	if (q->is_found)
		snprintf(q->result, sizeof(q->result), "%s", at);
	else
		fail_query(q, "it has no replication address, so this is not a "
			      "node of a Rill cluster");
	json_decref(info);
}

static void
finish_query(const CURLMsg *done)
{
	struct info_request *r;
	char *pointer = NULL, why[40];
	long status = 0;

	curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &pointer);
	curl_easy_getinfo(done->easy_handle, CURLINFO_RESPONSE_CODE, &status);
	r = (void *)pointer;
	snprintf(why, sizeof(why), "status %ld", status);
	if (done->data.result == CURLE_WRITE_ERROR)
		fail_query(r->query, "the response is too large");
	else if (done->data.result != CURLE_OK)
		fail_query(r->query, curl_easy_strerror(done->data.result));
	else if (status != 200)
		fail_query(r->query, why);
	else
		read_replication(r->query, buf_slice(&r->body));
}

void
seed_query_run(
    const char *seed, bool is_https, struct seed_query *queries, size_t n)
{
	struct info_request requests[SEED_QUERY_MAX] = {0}, *r;
	char *url = xasprintf("http%s://%s/info", is_https ? "s" : "", seed);
	CURLM *multi = curl_multi_init();
	const CURLMsg *done;
	int left;

	assert(n <= SEED_QUERY_MAX);
	for (r = requests; r < requests + n; r++) {
		r->query = queries++;
		begin_query(r, multi, url);
	}
	while (curl_multi_perform(multi, &left) == CURLM_OK && left > 0)
		curl_multi_poll(multi, NULL, 0, TIMEOUT_MS, NULL);
	while ((done = curl_multi_info_read(multi, &left)) != NULL)
		finish_query(done);
	for (r = requests; r < requests + n; r++) {
		curl_multi_remove_handle(multi, r->easy);
		curl_easy_cleanup(r->easy);
		curl_slist_free_all(r->connect_to);
		curl_slist_free_all(r->headers);
		buf_fini(&r->body);
	}
	curl_multi_cleanup(multi);
	free(url);
}
