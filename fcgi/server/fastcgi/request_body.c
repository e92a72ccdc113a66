#include "config.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/clock.h"
#include "lib/config/conf.h"

/*
 * How much of an unwanted body is read, and for how long when its request is
 * answered already.  The example configurations let web servers pass on twice
 * max_body_bytes.
 */
#define SKIPPED_TIMES 2
#define SKIPPING_MS   2000

/* A body costs what has arrived, not the length that it declares. */
#define STEP_BYTES ((size_t)1 << 20)

/*
 * libfcgi sets stopUnget to the start of what it has just read.  Nothing is put
 * back here, so it can mark how far that has been wiped.
 */
void
request_body_wipe(struct request *r)
{
	FCGX_Stream *in = r->fcgx.in;

	if (in == NULL || in->stopUnget >= in->rdNext)
		return;
	explicit_bzero(in->stopUnget, (size_t)(in->rdNext - in->stopUnget));
	in->stopUnget = in->rdNext;
}

/* Skip bytes of the body that have come; if there are none, wait for some. */
static size_t
skip_some(struct request *r)
{
	FCGX_Stream *in = r->fcgx.in;
	size_t n;

	if (FCGX_GetChar(in) == EOF)
		return 0;
	n = 1 + (size_t)(in->stop - in->rdNext);
	in->rdNext = in->stop;
	request_body_wipe(r);
	return n;
}

void
request_body_end(struct request *r)
{
	r->fcgx.keepConnection = false;
	FCGX_FClose(r->fcgx.in);
}

/* Skip the body, until until_ms in clock_mono_ms(). */
static void
skip_body(struct request *r, int64_t until_ms)
{
	size_t n, left = SKIPPED_TIMES * r->server->conf->max_body_bytes;

	while ((n = skip_some(r)) > 0) {
		if (n > left || clock_mono_ms() > until_ms) {
			request_body_end(r);
			return;
		}
		left -= n;
	}
}

bool
request_body_skip_rest(struct request *r)
{
	if (skip_some(r) > 0) {
		request_limit_silence(r, SKIPPING_MS);
		skip_body(r, clock_mono_ms() + SKIPPING_MS);
	}
	return !request_body_is_cut(r);
}

bool
request_body_skip(struct request *r)
{
	request_limit_silence(r, SKIPPING_MS);
	return request_body_skip_rest(r);
}

void
request_body_skip_ready(struct request *r)
{
	int flags = fcntl(r->fcgx.ipcFd, F_GETFL);

	fcntl(r->fcgx.ipcFd, F_SETFL, flags | O_NONBLOCK);
	skip_body(r, clock_mono_ms() + SKIPPING_MS);
	fcntl(r->fcgx.ipcFd, F_SETFL, flags);
}

/*
 * Read bytes of the body that have come, so that libfcgi's copy can be wiped
 * before more comes.
 */
static int
read_some(struct request *r, char *to, size_t max)
{
	FCGX_Stream *in = r->fcgx.in;
	size_t here = (size_t)(in->stop - in->rdNext);
	int n;

	if (here == 0)
		max = 1; /* and libfcgi reads on */
	else if (here < max)
		max = here;
	n = FCGX_GetStr(to, (int)max, in);
	request_body_wipe(r);
	return n;
}

char *
request_body_reserve(struct request *r, size_t n)
{
	size_t bytes = r->body.n + n;

	/* The buffer keeps its memory when it is reset, and so its cost. */
	if (bytes > REQUEST_BODY_SMALL && bytes > r->input.body.bytes &&
	    !input_budget_charge(&r->input.body, bytes)) {
		buf_fail(&r->body);
		return NULL;
	}
	return buf_room(&r->body, n);
}

void
request_body_drop(struct request *r)
{
	if (r->body.size <= STEP_BYTES)
		return;
	buf_fini(&r->body);
	input_budget_charge(&r->input.body, 0);
}

static size_t
read_step(struct request *r, size_t n)
{
	char *to = request_body_reserve(r, n);
	size_t got = 0;
	int k = 1;

	while (to != NULL && got < n && k > 0) {
		k = read_some(r, to + got, n - got);
		got += k > 0 ? (size_t)k : 0;
	}
	if (to != NULL)
		buf_end(&r->body, to + got);
	return got;
}

size_t
request_body_read_part(struct request *r, size_t n)
{
	size_t got = 0, k;

	do {
		k = read_step(r, MIN(n - got, STEP_BYTES));
		got += k;
	} while (k == STEP_BYTES && got < n);
	return got;
}

bool
request_body_is_cut(const struct request *r)
{
	return FCGX_GetError(r->fcgx.in) != 0;
}
