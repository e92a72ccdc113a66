/*
 * wire - a benchmark client's socket, with or without TLS.
 */
#ifndef BENCH_CLIENTS_WIRE_H
#define BENCH_CLIENTS_WIRE_H

#include <openssl/types.h>
#include <stdbool.h>
#include <sys/types.h>

struct wire {
	int fd;
	SSL *ssl; /* NULL: plain */
};

/*
 * Shake hands on a connected socket.  The host is a name or an address.  Unless
 * it is to be verified, any certificate is accepted.
 */
bool wire_begin_tls(struct wire *, const char *host, bool is_verified);

/* Like send(2) and recv(2), without waiting. */
ssize_t wire_send(const struct wire *, const void *, size_t);
ssize_t wire_receive(const struct wire *, void *, size_t);

/* Whether input is buffered, of which epoll knows nothing. */
bool wire_has_more(const struct wire *);

#endif
