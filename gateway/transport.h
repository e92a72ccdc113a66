/*
 * transport - a client's socket, with or without TLS.
 *
 * Protocols use these functions in place of libuv's, and see only plain text.
 * Every accepted uv_tcp_t comes from transport_new(); pipes pass through.
 *
 * All that one read(2) brings is decrypted and delivered at once, so nothing
 * waits in OpenSSL but an incomplete record, and uv_read_stop() works as usual.
 */
#ifndef GATEWAY_TRANSPORT_H
#define GATEWAY_TRANSPORT_H

#include <openssl/types.h>
#include <time.h>
#include <uv.h>

#include "lib/buf.h"

/* Free it in the callback of uv_close(). */
uv_tcp_t *transport_new(uv_loop_t *);
void transport_free(void *tcp);

/*
 * Like uv_read_start(), with at most CONNECTION_READ_SIZE bytes in a shared
 * buffer.  With TLS, close_notify is UV_EOF, a violation is UV_EPROTO, and a
 * step of the handshake is a read of 0 bytes.
 */
void transport_read_start(uv_stream_t *, uv_read_cb);

/*
 * Add the records that are to be written in place of some bytes, or make their
 * buffer fail.  False: there is no TLS, and nothing was done.
 */
bool transport_encrypt(
    uv_stream_t *, const struct buf *plain, struct buf *records);

/* Send close_notify, if there is TLS.  Nothing may be written afterwards. */
void transport_notify_close(uv_stream_t *);

/* That, and uv_shutdown(). */
int transport_shutdown(uv_shutdown_t *, uv_stream_t *, uv_shutdown_cb);

/*
 * A uv_shutdown_cb that does nothing.  libuv before 1.44.2 calls even a NULL
 * one if the stream is closed first.
 */
void transport_ignore_shutdown(uv_shutdown_t *, int status);

/*
 * Begin the server's side of a handshake on a socket that is being read, with
 * the bytes that have come.  Takes over the SSL, and calls the read callback.
 */
void transport_begin_tls(uv_stream_t *, SSL *, struct slice first);

/* A static phrase that explains UV_EPROTO. */
const char *transport_failure(const uv_stream_t *);

/* Have reads fail after this time, when the client's certificate expires. */
void transport_expire_at(uv_stream_t *, time_t);

#endif
