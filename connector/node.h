/*
 * node - rill-connector as an HTTP client of its own node.
 *
 * A process has one set of transfers, to the node and to webhooks.  All of them
 * advance whenever it waits for any.
 */
#ifndef CONNECTOR_NODE_H
#define CONNECTOR_NODE_H

#include <curl/curl.h>
#include <jansson.h>
#include <stdbool.h>

#include "lib/buf.h"
#include "lib/files/key_file.h"
#include "lib/net/response_headers.h"

#define NODE_RUNTIME "/connector-runtime"
#define NODE_WATCHED 2

struct conf;

struct node {
	const struct conf *conf;
	const char *url;
	char key[KEY_FILE_LENGTH + 1];
	CURLM *multi;
	CURLSH *connections; /* apart, so that no webhook can reuse one */
	struct curl_waitfd watched[NODE_WATCHED]; /* they also end a wait */
	unsigned int nwatched;
	bool has_finished; /* a transfer has, since node_wait() last returned */
};

struct transfer {
	CURL *easy;
	struct curl_slist *headers;
	enum { TRANSFER_IDLE, TRANSFER_RUNNING, TRANSFER_DONE } state;
	CURLcode result;
	long status; /* 0: no complete response came */
	char error[CURL_ERROR_SIZE];
};

/* conf and url stay.  False: the log says why. */
bool node_open(struct node *, const struct conf *, const char *url);
void node_close(struct node *);

/* Wait at most ms for network activity or a signal. */
void node_wait(struct node *, int ms);

/* It follows no redirect, and uses no proxy. */
void transfer_init(struct transfer *);
void transfer_fini(struct node *, struct transfer *);
void transfer_add_header(struct transfer *, const char *line);
void transfer_start(struct node *, struct transfer *);

/* Cancel it if it runs, and drop its headers. */
void transfer_reset(struct node *, struct transfer *);

/* A request to the node.  Zero all but the first two members at first. */
struct node_call {
	struct node *node;
	const char *consumer; /* if it is a long poll of a group: its name */
	struct transfer transfer;
	struct buf response;
	struct response_headers headers;
};

/* Start a request.  The path is freed; the body is dropped, and may be NULL. */
void node_begin(
    struct node_call *, const char *method, char *path, json_t *body);

/* Wait for its end; or start it and wait.  Both return node_succeeded(). */
bool node_await(struct node_call *);
bool node_ask(struct node_call *, const char *method, char *path, json_t *body);

bool node_succeeded(const struct node_call *);

/* The response, which the caller drops.  NULL: it is not JSON. */
json_t *node_document(const struct node_call *);

/* Whether the connector lacks a right.  The reason may name a stream. */
bool node_has_denied(const struct node_call *);

/* Why it failed, as by connector_refuse(). */
bool node_explain(const struct node_call *, char *why);

void node_call_fini(struct node_call *);

/* Percent-encode all but letters, digits, and -._~.  The caller frees it. */
char *url_escape(struct slice);

#endif
