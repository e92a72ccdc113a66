#include "config.h"

#include <fcntl.h>
#include <stdio.h>

#include "fcgi/server/header.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/clock.h"
#include "store/base/conf.h"

/*
 * How much of an unwanted body is read, and for how long when its request is
 * answered already.  The example configurations let web servers pass on twice
 * max_body_bytes.
 */
#define SKIPPED_TIMES 2
#define SKIPPING_MS   2000

void
intake_wipe(struct request *r)
{
	FCGX_Stream *in = r->fcgx.in;

	if (in != NULL && in->stopUnget < in->rdNext)
		explicit_bzero(
		    in->stopUnget, (size_t)(in->rdNext - in->stopUnget));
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
	intake_wipe(r);
	return n;
}

void
intake_end(struct request *r)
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
			intake_end(r);
			return;
		}
		left -= n;
	}
}

bool
intake_skip_rest(struct request *r)
{
	if (skip_some(r) > 0) {
		request_limit_silence(r, SKIPPING_MS);
		skip_body(r, clock_mono_ms() + SKIPPING_MS);
	}
	return !intake_is_cut(r);
}

bool
intake_skip(struct request *r)
{
	request_limit_silence(r, SKIPPING_MS);
	return intake_skip_rest(r);
}

void
intake_skip_here(struct request *r)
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
read_some(struct request *r, char *to, size_t most)
{
	FCGX_Stream *in = r->fcgx.in;
	size_t here = (size_t)(in->stop - in->rdNext);
	int n;

	if (here == 0)
		most = 1; /* and libfcgi reads on */
	else if (here < most)
		most = here;
	n = FCGX_GetStr(to, (int)most, in);
	intake_wipe(r);
	return n;
}

size_t
intake_read_part(struct request *r, size_t n)
{
	char *to = buf_room(&r->body, n);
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

bool
intake_is_cut(const struct request *r)
{
	return FCGX_GetError(r->fcgx.in) != 0;
}

static void
refuse_incomplete(struct request *r)
{
	if (intake_is_cut(r))
		reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
		    "The web server did not deliver the whole body. Nothing "
		    "was written; it is safe to retry.");
	else
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The body is shorter than Content-Length says.");
}

static bool
read_exactly(struct request *r, size_t n)
{
	size_t got = intake_read_part(r, n);

	if (buf_failed(&r->body))
		reply_error(&r->reply, ERR_NO_MEMORY);
	else if (got < n)
		refuse_incomplete(r);
	return got == n;
}

/*
 * Whether the body ends here.  Some web servers stream a body on without
 * knowing its length (Apache's mod_proxy_fcgi, if it came in chunks): such a
 * one must not be taken for an empty one.
 */
static bool
ends_here(struct request *r)
{
	if (FCGX_GetChar(r->fcgx.in) == EOF)
		return true;
	reply_refuse_why(&r->reply, 411, "Length Required",
	    "The web server forwarded a body without a Content-Length.");
	return false;
}

bool
intake_read(struct request *r, size_t most)
{
	struct slice text = request_header(r, HEADER_CONTENT_LENGTH);
	char why[96];
	int64_t n = 0;

	if (text.n > 0 && !header_number(text, &n)) {
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "Content-Length must be a number of bytes.");
		return false;
	}
	if ((uint64_t)n > most) {
		snprintf(why, sizeof(why), "The body can be at most %zu bytes.",
		    most);
		reply_refuse_why(
		    &r->reply, 413, "Request Entity Too Large", why);
		return false;
	}
	return n == 0 ? ends_here(r) : read_exactly(r, (size_t)n);
}
