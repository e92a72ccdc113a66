#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <stdint.h>
#include <sys/socket.h>

#include "bench/clients/wire.h"

#define READ_BYTES ((size_t)256 << 10)

static bool
name_host(SSL *ssl, const char *host)
{
	return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) ||
	       (SSL_set1_host(ssl, host) &&
		   SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME,
		       TLSEXT_NAMETYPE_host_name, (void *)(uintptr_t)host));
}

bool
wire_begin_tls(struct wire *w, const char *host, bool is_verified)
{
	static SSL_CTX *ctx;

	if (ctx == NULL &&
	    ((ctx = SSL_CTX_new(TLS_client_method())) == NULL ||
		(is_verified && !SSL_CTX_set_default_verify_paths(ctx))))
		return false;
	SSL_CTX_set_verify(
	    ctx, is_verified ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
	SSL_CTX_set_read_ahead(ctx, 1);
	SSL_CTX_set_default_read_buffer_len(ctx, READ_BYTES);
	w->ssl = SSL_new(ctx);
	return w->ssl != NULL && name_host(w->ssl, host) &&
	       SSL_set_fd(w->ssl, w->fd) &&
	       SSL_set_alpn_protos(w->ssl, (const unsigned char *)"\2h2", 3) ==
		   0 &&
	       SSL_connect(w->ssl) == 1 &&
	       fcntl(w->fd, F_SETFL, O_NONBLOCK) == 0;
}

static ssize_t
result_of(const struct wire *w, int n)
{
	int error;

	if (n > 0)
		return n;
	error = SSL_get_error(w->ssl, n);
	errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE
		    ? EAGAIN
		    : EPROTO;
	return -1;
}

ssize_t
wire_send(const struct wire *w, const void *p, size_t n)
{
	if (w->ssl == NULL)
		return send(w->fd, p, n, MSG_NOSIGNAL | MSG_DONTWAIT);
	return result_of(w, SSL_write(w->ssl, p, (int)n));
}

ssize_t
wire_receive(const struct wire *w, void *p, size_t n)
{
	if (w->ssl == NULL)
		return recv(w->fd, p, n, MSG_DONTWAIT);
	return result_of(w, SSL_read(w->ssl, p, (int)n));
}

bool
wire_has_more(const struct wire *w)
{
	return w->ssl != NULL && SSL_has_pending(w->ssl);
}
