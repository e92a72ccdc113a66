#include "config.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/param.h>

#include "gateway/connection.h"
#include "gateway/transport.h"
#include "lib/alloc.h"

#define RECORD_SIZE     SSL3_RT_MAX_PLAIN_LENGTH
#define RECORD_OVERHEAD 96

/* Leaves space for a record that an earlier read has begun. */
#define RAW_READ_SIZE (CONNECTION_READ_SIZE - RECORD_SIZE)

/* Writes of TLS's own messages that may wait for a client to read. */
#define MAX_CONTROL_WRITES 8

struct transport {
	uv_tcp_t tcp; /* first, so that libuv's pointer is ours */
	SSL *ssl;     /* NULL: plain */
	uv_read_cb on_read;
	/* Both are empty between calls of this module. */
	struct slice input;
	struct buf output;
	unsigned int control_writes;
	time_t expires;      /* 0: never */
	const char *failure; /* NULL: none yet */
};

struct control_write {
	uv_write_t request;
	struct buf bytes;
};

uv_tcp_t *
transport_new(uv_loop_t *loop)
{
	struct transport *t = xcalloc(1, sizeof(*t));

	uv_tcp_init(loop, &t->tcp);
	return &t->tcp;
}

void
transport_free(void *tcp)
{
	struct transport *t = tcp;

	SSL_free(t->ssl);
	free(t);
}

static bool
has_tls(const uv_stream_t *stream)
{
	return stream->type == UV_TCP &&
	       ((const struct transport *)stream)->ssl != NULL;
}

static int
bio_read(BIO *bio, char *p, size_t size, size_t *n)
{
	struct transport *t = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	*n = MIN(size, t->input.n);
	if (*n == 0) {
		BIO_set_retry_read(bio);
		return 0;
	}
	memcpy(p, t->input.p, *n);
	t->input = slice_from(t->input, *n);
	return 1;
}

static int
bio_write(BIO *bio, const char *p, size_t size, size_t *n)
{
	struct transport *t = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	buf_add(&t->output, p, size);
	*n = size;
	return !buf_failed(&t->output);
}

static long
bio_control(BIO *bio, int command, long number, void *pointer)
{
	(void)bio;
	(void)number;
	(void)pointer;
	return command == BIO_CTRL_FLUSH;
}

/* OpenSSL's memory BIOs would copy all bytes once more, and never shrink. */
static BIO *
make_bio(void)
{
	static BIO_METHOD *method;

	if (method == NULL) {
		method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "transport");
		if (method == NULL)
			return NULL;
		BIO_meth_set_read_ex(method, bio_read);
		BIO_meth_set_write_ex(method, bio_write);
		BIO_meth_set_ctrl(method, bio_control);
	}
	return BIO_new(method);
}

/* Errors left in OpenSSL's queue would be taken for another connection's. */
static void
record_failure(struct transport *t)
{
	long result = SSL_get_verify_result(t->ssl);

	t->failure = result != X509_V_OK
			 ? X509_verify_cert_error_string(result)
			 : ERR_reason_error_string(ERR_peek_error());
	if (t->failure == NULL)
		t->failure = "TLS error";
	ERR_clear_error();
}

static void
free_control_write(struct control_write *w)
{
	buf_fini(&w->bytes);
	free(w);
}

static void
on_control_written(uv_write_t *request, int status)
{
	(void)status;
	((struct transport *)request->handle)->control_writes--;
	free_control_write((struct control_write *)request);
}

/* Send handshake messages and alerts.  libuv keeps all writes in order. */
static void
send_control(struct transport *t)
{
	uv_buf_t all = uv_buf_init(t->output.p, (unsigned int)t->output.n);
	struct control_write *w;

	if (all.len == 0)
		return;
	w = xcalloc(1, sizeof(*w));
	w->bytes = t->output;
	t->output = (struct buf){0};
	if (t->control_writes < MAX_CONTROL_WRITES &&
	    uv_write(&w->request, (uv_stream_t *)&t->tcp, &all, 1,
		on_control_written) == 0) {
		t->control_writes++;
		return;
	}
	t->failure = "the client does not read";
	free_control_write(w);
}

/*
 * After close_notify the socket itself reports the end, so that the protocol
 * learns of it behind the last bytes, and only while it is reading.
 */
static void
end_input(struct transport *t)
{
	int fd;

	if (uv_fileno((uv_handle_t *)&t->tcp, &fd) == 0)
		shutdown(fd, SHUT_RD);
}

static size_t
decrypt(struct transport *t, struct slice raw, const uv_buf_t *plain)
{
	size_t n = 0, more;
	int error;

	t->input = raw;
	while (SSL_read_ex(t->ssl, plain->base + n, plain->len - n, &more)) {
		n += more;
		if (t->input.n == 0)
			return n;
	}
	t->input = slice(NULL, 0);
	error = SSL_get_error(t->ssl, 0);
	if (error == SSL_ERROR_ZERO_RETURN)
		end_input(t);
	else if (error != SSL_ERROR_WANT_READ)
		record_failure(t);
	return n;
}

static void
deliver(struct transport *t, struct slice raw)
{
	static char shared[CONNECTION_READ_SIZE];
	uv_buf_t plain = uv_buf_init(shared, sizeof(shared));
	size_t n = 0;

	if (t->expires != 0 && time(NULL) > t->expires)
		t->failure = "certificate has expired";
	if (t->failure == NULL) {
		n = decrypt(t, raw, &plain);
		send_control(t);
	}
	t->on_read((uv_stream_t *)&t->tcp,
	    t->failure != NULL ? UV_EPROTO : (ssize_t)n, &plain);
}

static void
raw_read_buffer(uv_handle_t *h, size_t n, uv_buf_t *b)
{
	connection_read_buffer(h, n, b);
	b->len = RAW_READ_SIZE;
}

/*
 * An end without close_notify counts as an end too.  Many clients omit it, and
 * every protocol here notices a truncated request by itself.
 */
static void
on_raw_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct transport *t = (struct transport *)stream;

	if (n > 0)
		deliver(t, slice(b->base, (size_t)n));
	else
		t->on_read(stream, n, b);
}

void
transport_read_start(uv_stream_t *stream, uv_read_cb on_read)
{
	if (stream->type == UV_TCP)
		((struct transport *)stream)->on_read = on_read;
	if (has_tls(stream))
		uv_read_start(stream, raw_read_buffer, on_raw_read);
	else
		uv_read_start(stream, connection_read_buffer, on_read);
}

bool
transport_encrypt(
    uv_stream_t *stream, const struct buf *plain, struct buf *records)
{
	struct transport *t = (struct transport *)stream;
	size_t n = plain->n;

	if (!has_tls(stream))
		return false;
	buf_reserve(records, n + (n / RECORD_SIZE + 1) * RECORD_OVERHEAD);
	buf_fail_with(records, plain);
	t->output = *records;
	if (t->failure == NULL && !SSL_write_ex(t->ssl, plain->p, plain->n, &n))
		record_failure(t);
	*records = t->output;
	t->output = (struct buf){0};
	if (t->failure != NULL)
		buf_fail(records);
	return true;
}

void
transport_notify_close(uv_stream_t *stream)
{
	struct transport *t = (struct transport *)stream;

	if (!has_tls(stream) || t->failure != NULL ||
	    (SSL_get_shutdown(t->ssl) & SSL_SENT_SHUTDOWN) != 0)
		return;
	if (SSL_shutdown(t->ssl) < 0)
		record_failure(t);
	send_control(t);
}

int
transport_shutdown(
    uv_shutdown_t *request, uv_stream_t *stream, uv_shutdown_cb on_done)
{
	assert(on_done != NULL);
	transport_notify_close(stream);
	return uv_shutdown(request, stream, on_done);
}

void
transport_ignore_shutdown(uv_shutdown_t *request, int status)
{
	(void)request, (void)status;
}

void
transport_begin_tls(uv_stream_t *stream, SSL *ssl, struct slice first)
{
	struct transport *t = (struct transport *)stream;
	BIO *bio = make_bio();

	t->ssl = ssl;
	if (bio == NULL) {
		record_failure(t);
	} else {
		BIO_set_data(bio, t);
		SSL_set_bio(ssl, bio, bio);
		SSL_set_accept_state(ssl);
	}
	uv_read_stop(stream);
	transport_read_start(stream, t->on_read);
	deliver(t, first);
}

const char *
transport_failure(const uv_stream_t *stream)
{
	return ((const struct transport *)stream)->failure;
}

void
transport_expire_at(uv_stream_t *stream, time_t when)
{
	((struct transport *)stream)->expires = when;
}
