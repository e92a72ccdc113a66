#include "config.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>

#include "fcgi/auth/auth.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/formats/xml/parse.h"
#include "fcgi/http/response.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/server.h"
#include "fcgi/service/pending_write.h"
#include "fcgi/worker/route.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/process/store.h"
#include "tests/unit/fixtures/store.h"

#define MAX_PARAMETERS  32
#define MAX_BODY_BYTES  65536
#define MAX_EVENT_BYTES 4096

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/*
 * Lines NAME=value as a front server passes them on, an empty line, and the
 * body.
 */
struct input {
	char *text;
	char *envp[MAX_PARAMETERS + 2]; /* also CONTENT_LENGTH, and NULL */
	size_t count;
	char *length; /* the CONTENT_LENGTH that was added, or NULL */
	unsigned char *body;
	size_t body_len;
};

static struct server server;
static struct request *request;
static struct fixture fixture;

static void
close_server(void)
{
	request_free(&request);
	store_close(&server.store);
	auth_free(&server.auth);
	refusals_free(&server.refusals);
	response_cache_free(&server.responses);
	fixture_remove_dir(&fixture);
}

/*
 * A store that no agent ever opens, and that nobody waits for: a request
 * that comes so far is answered 503.
 */
int
LLVMFuzzerInitialize(int *argc, char ***argv)
{
	static char url[] = "http://127.0.0.1:2113";
	static struct conf conf = {.data = fixture.dir,
	    .url = url,
	    .password_cost = 1,
	    .max_event_bytes = MAX_EVENT_BYTES,
	    .max_body_bytes = MAX_BODY_BYTES,
	    .max_append_bytes = MAX_BODY_BYTES,
	    .max_input_mb = 64};
	struct store_options o = {.program = "fuzz", .conf = &conf};

	(void)argc;
	(void)argv;
	log_init("fuzz", LOG_LEVEL_ERROR);
	xml_parse_init();
	fixture_make_dir(&fixture);
	server.conf = &conf;
	server.auth = auth_new(&conf);
	server.refusals = refusals_new();
	server.responses = response_cache_new();
	server.stopping = true; /* nobody is suspended in a long poll */
	assert(store_open(&server.store, &o) == ERR_OK);
	request = request_make(&server);
	atexit(close_server);
	return 0;
}

static void
split(struct input *in)
{
	char *line = in->text, *end;

	while (*line != '\n' && in->count < MAX_PARAMETERS &&
	       (end = strchr(line, '\n')) != NULL) {
		*end = '\0';
		in->envp[in->count++] = line;
		line = end + 1;
	}
	if (*line == '\n')
		in->body = (unsigned char *)line + 1;
}

/* Without a CONTENT_LENGTH of its own the body has its true length. */
static void
add_length(struct input *in)
{
	size_t i;

	for (i = 0; i < in->count; i++)
		if (strncmp(in->envp[i], "CONTENT_LENGTH=", 15) == 0)
			return;
	in->length = xasprintf("CONTENT_LENGTH=%zu", in->body_len);
	in->envp[in->count++] = in->length;
}

static void
make_input(struct input *in, const uint8_t *data, size_t n)
{
	in->text = xmalloc(n + 1);
	if (n > 0)
		memcpy(in->text, data, n);
	in->text[n] = '\0';
	split(in);
	if (in->body != NULL)
		in->body_len = n - (size_t)((char *)in->body - in->text);
	add_length(in);
}

static void
end_input(struct input *in)
{
	free(in->length);
	free(in->text);
}

/* There is no more than is there. */
static void
close_stream(FCGX_Stream *stream)
{
	stream->isClosed = 1;
}

/* What a client would see: name: value lines, and the body's true length. */
static void
check_head(struct slice head)
{
	const char *end;
	size_t len;

	while (head.n > 0) {
		end = memmem(head.p, head.n, "\r\n", 2);
		assert(end != NULL);
		len = (size_t)(end - head.p);
		assert(memchr(head.p, '\n', len) == NULL);
		assert(memchr(head.p, '\r', len) == NULL);
		assert(memchr(head.p, '\0', len) == NULL);
		assert(memmem(head.p, len, ": ", 2) != NULL);
		head = slice_from(head, len + 2);
	}
}

/* A call that failed says why, and HTTP has refused none without a failure. */
static void
check_call(const struct request *r)
{
	assert(r->http->status == 200);
	assert(r->failure.err == ERR_OK || r->failure.is_reported);
	assert(
	    r->failure.err == ERR_OK || http_status_of(r->failure.err) != 500);
	assert(memmem(r->out.p, r->out.n, "grpc-message: \r", 15) == NULL);
}

static void
check_answer(struct request *r)
{
	const char *end;

	r->protocol->print(r);
	assert(!buf_failed(&r->out) && !reply_is_cut(&r->reply));
	assert(r->http->status >= 200 && r->http->status <= 599);
	assert(r->http->status != 500);
	assert(r->http->status < 400 || r->reply.body.n > 0);
	if (r->protocol->is_rpc)
		check_call(r);
	end = memmem(r->out.p, r->out.n, "\r\n\r\n", 4);
	assert(end != NULL);
	check_head(slice(r->out.p, (size_t)(end - r->out.p) + 2));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct route to;
	struct input in = {0};
	FCGX_Stream body = {.isReader = 1, .fillBuffProc = close_stream};

	make_input(&in, data, n);
	body.rdNext = body.stopUnget = in.body;
	body.stop = body.wrNext =
	    in.body == NULL ? NULL : in.body + in.body_len;
	request->fcgx.envp = in.envp;
	request->fcgx.in = &body;
	request_step(request, REQUEST_READING);
	to = route_begin(request);
	route_request(request, &to);
	if (request->state == REQUEST_WRITING)
		pending_execute(request);
	request->protocol->finish(request);
	request_step(request, REQUEST_SENDING);
	check_answer(request);
	request_step(request, REQUEST_EMPTY);
	request->fcgx.envp = NULL;
	request->fcgx.in = NULL;
	end_input(&in);
	return 0;
}
