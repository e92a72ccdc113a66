/*
 * network - this machine's addresses and ports.
 *
 * An address is numeric text without brackets.  Results are in the arena.
 */
#ifndef LAUNCHER_NETWORK_H
#define LAUNCHER_NETWORK_H

#include <stdbool.h>

/* The address of a name, or of an address.  NULL: it has none. */
const char *network_resolve(const char *host);

bool network_is_loopback(const char *address);
bool network_is_wildcard(const char *address);

/* The first that other machines could reach, IPv4 before IPv6; or loopback. */
const char *network_own_address(void);

/* HOST:PORT, with brackets around an IPv6 address. */
const char *network_join(const char *host, int port);

/* 0 if the port could be opened now, or else an errno. */
int network_try_bind(const char *address, int port);

/* A socket that listens on a port of the kernel's choice.  -1: see errno. */
int network_listen_anywhere(const char *address, int *port);

/* Whether something accepts connections there. */
bool network_is_open(const char *address, int port);

#endif
