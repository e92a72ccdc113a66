#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "connector/node.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/net/http_client.h"
#include "lib/tls/local_node.h"
#include "store/connectors/settings.h"

#define TIMEOUT_S       60L               /* longer than any long poll */
#define MAX_RESPONSE    ((size_t)1 << 30) /* escapes grow an event sixfold */
#define MAX_QUOTED      400
#define MAX_CONNECTIONS 300L
#define RECEIVE_BYTES   (256L << 10)

/* libcurl fails here only for lack of memory; see lib/alloc.h. */
static void *
require_memory(void *p)
{
	if (p == NULL) {
		log_error("connector", "out of memory");
		exit(EXIT_FAILURE);
	}
	return p;
}

bool
node_open(struct node *n, const struct conf *conf, const char *url)
{
	*n = (struct node){.conf = conf, .url = url};
	if ((errno = key_file_obtain(conf->data, DATA_PROJECTOR_KEY, n->key)) !=
	    0) {
		log_error("connector", "cannot read or create %s/%s: %m",
		    conf->data, DATA_PROJECTOR_KEY);
		return false;
	}
	n->multi = http_client_new_multi();
	n->connections = require_memory(curl_share_init());
	curl_multi_setopt(n->multi, CURLMOPT_MAXCONNECTS, MAX_CONNECTIONS);
	curl_share_setopt(
	    n->connections, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
	return true;
}

void
node_close(struct node *n)
{
	curl_multi_cleanup(n->multi);
	curl_share_cleanup(n->connections);
}

static void
advance_transfers(struct node *n, int ms)
{
	struct transfer *t;
	const CURLMsg *m;
	char *private;
	int unused;

	curl_multi_poll(n->multi, n->watched, n->nwatched, ms, NULL);
	curl_multi_perform(n->multi, &unused);
	while ((m = curl_multi_info_read(n->multi, &unused)) != NULL) {
		curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &private);
		t = (void *)private;
		t->state = TRANSFER_DONE;
		if ((t->result = m->data.result) == CURLE_OK)
			curl_easy_getinfo(
			    t->easy, CURLINFO_RESPONSE_CODE, &t->status);
		else if (t->error[0] == '\0')
			snprintf(t->error, sizeof(t->error), "%s",
			    curl_easy_strerror(t->result));
		curl_multi_remove_handle(n->multi, t->easy);
		n->has_finished = true;
	}
}

/* One that ended during node_ask() has not been seen by the caller yet. */
void
node_wait(struct node *n, int ms)
{
	advance_transfers(n, n->has_finished ? 0 : ms);
	n->has_finished = false;
}

/* Over HTTP/2, libcurl 7.88 can wait for a response that it already has. */
void
transfer_init(struct transfer *t)
{
	*t = (struct transfer){.easy = http_client_new(&(struct http_policy){
				   .program = "rill-connector"})};
	curl_easy_setopt(t->easy, CURLOPT_PRIVATE, t);
	curl_easy_setopt(t->easy, CURLOPT_ERRORBUFFER, t->error);
	curl_easy_setopt(
	    t->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(t->easy, CURLOPT_PATH_AS_IS, 1L);
}

void
transfer_fini(struct node *n, struct transfer *t)
{
	transfer_reset(n, t);
	curl_easy_cleanup(t->easy);
	t->easy = NULL;
}

void
transfer_add_header(struct transfer *t, const char *line)
{
	t->headers = require_memory(curl_slist_append(t->headers, line));
}

void
transfer_start(struct node *n, struct transfer *t)
{
	assert(t->state == TRANSFER_IDLE);
	transfer_add_header(t, "Expect:");
	curl_easy_setopt(t->easy, CURLOPT_HTTPHEADER, t->headers);
	if (curl_multi_add_handle(n->multi, t->easy) != CURLM_OK)
		require_memory(NULL);
	t->state = TRANSFER_RUNNING;
}

void
transfer_reset(struct node *n, struct transfer *t)
{
	if (t->state == TRANSFER_RUNNING)
		curl_multi_remove_handle(n->multi, t->easy);
	curl_slist_free_all(t->headers);
	t->headers = NULL;
	t->state = TRANSFER_IDLE;
	t->status = 0;
	t->error[0] = '\0';
}

static void
init_call(struct node_call *c)
{
	struct transfer *t = &c->transfer;

	transfer_init(t);
	c->response.limit = MAX_RESPONSE;
	curl_easy_setopt(t->easy, CURLOPT_SHARE, c->node->connections);
	curl_easy_setopt(t->easy, CURLOPT_TIMEOUT, TIMEOUT_S);
	curl_easy_setopt(t->easy, CURLOPT_BUFFERSIZE, RECEIVE_BYTES);
	http_client_collect(t->easy, &c->response);
	if (c->node->conf->tls != NULL)
		local_node_trust(t->easy, c->node->conf);
}

static void
add_call_headers(struct node_call *c)
{
	char *line = xasprintf("Authorization: Rill-Projector %s %s",
	    c->node->key, IDENTITY_PROJECTOR);

	transfer_add_header(&c->transfer, line);
	free(line);
	transfer_add_header(&c->transfer, "Content-Type: application/json");
	transfer_add_header(&c->transfer, "ES-ResolveLinkTos: false");
	if (c->consumer == NULL)
		return;
	line = xasprintf("Connection-Name: %s", c->consumer);
	transfer_add_header(&c->transfer, line);
	free(line);
	transfer_add_header(&c->transfer, "ES-LongPoll: 10");
}

void
node_begin(struct node_call *c, const char *method, char *path, json_t *body)
{
	char *url = xasprintf("%s%s", c->node->url, path),
	     *text = json_dumps(body, JSON_COMPACT);
	struct transfer *t = &c->transfer;

	if (t->easy == NULL)
		init_call(c);
	transfer_reset(c->node, t);
	buf_reset(&c->response);
	response_headers_collect(&c->headers, t->easy);
	add_call_headers(c);
	curl_easy_setopt(t->easy, CURLOPT_URL, url);
	if (strcmp(method, "GET") == 0)
		curl_easy_setopt(t->easy, CURLOPT_HTTPGET, 1L);
	else
		curl_easy_setopt(
		    t->easy, CURLOPT_COPYPOSTFIELDS, text != NULL ? text : "");
	curl_easy_setopt(t->easy, CURLOPT_CUSTOMREQUEST, method);
	transfer_start(c->node, t);
	advance_transfers(c->node, 0); /* which sends it */
	free(url);
	free(path);
	free(text);
	json_decref(body);
}

bool
node_await(struct node_call *c)
{
	const unsigned int nwatched = c->node->nwatched;

	c->node->nwatched = 0;
	while (c->transfer.state == TRANSFER_RUNNING)
		advance_transfers(c->node, 1000);
	c->node->nwatched = nwatched;
	return node_succeeded(c);
}

bool
node_ask(struct node_call *c, const char *method, char *path, json_t *body)
{
	node_begin(c, method, path, body);
	return node_await(c);
}

bool
node_succeeded(const struct node_call *c)
{
	return c->transfer.status / 100 == 2;
}

bool
node_has_denied(const struct node_call *c)
{
	return c->transfer.status == 403 && c->response.n > 0;
}

json_t *
node_document(const struct node_call *c)
{
	return json_loadb(c->response.p, c->response.n, JSON_ALLOW_NUL, NULL);
}

bool
node_explain(const struct node_call *c, char *why)
{
	const long status = c->transfer.status;

	if (status == 0)
		return connector_refuse(why,
		    "The node at %s does not answer: %s", c->node->url,
		    c->transfer.error);
	if (node_has_denied(c))
		return connector_refuse(
		    why, "%.*s", (int)c->response.n, c->response.p);
	return connector_refuse(why, "The node answered %ld: %.*s", status,
	    (int)MIN(c->response.n, MAX_QUOTED),
	    c->response.n > 0 ? c->response.p : "");
}

void
node_call_fini(struct node_call *c)
{
	transfer_fini(c->node, &c->transfer);
	buf_fini(&c->response);
	response_headers_fini(&c->headers);
}

char *
url_escape(struct slice text)
{
	char *escaped = xmalloc(3 * text.n + 1), *end = escaped;
	unsigned char c;
	size_t i;

	for (i = 0; i < text.n; i++) {
		c = (unsigned char)text.p[i];
		if (isalnum(c) || c == '-' || c == '_' || c == '~' || c == '.')
			*end++ = (char)c;
		else
			end += snprintf(end, 4, "%%%02X", c);
	}
	*end = '\0';
	return escaped;
}
