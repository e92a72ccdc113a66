/*
 * text - the URLs, hosts and addresses in rill.json.
 */
#ifndef LIB_CONFIG_TEXT_H
#define LIB_CONFIG_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

#define CONF_TEXT_MAX 1023 /* bytes of a path, a URL, an address */

#define CONF_MUST_ADDRESS                                                   \
	"the host and port at which the other nodes reach this one, as in " \
	"\"10.0.0.1:7001\""
#define CONF_MUST_URL                                                    \
	"http:// or https://, a host, and optionally a port and a path " \
	"without a trailing slash, as in "

/*
 * Whether it is http:// or https://, a host, and if need be a port and a path
 * of RFC 3986 that does not end in a slash; a host name, an IPv4 address, an
 * IPv6 address in brackets, or "*"; or HOST:PORT.
 */
bool conf_is_url(const char *);
bool conf_is_host(const char *);
bool conf_is_address(const char *);

/*
 * HOST:PORT, as in "10.0.0.1:7001" or "[fd00::1]:7001".  *host gets the
 * bytes of the host in text, without brackets.
 */
bool conf_text_is_address(const char *text, struct slice *host, uint16_t *port);

#endif
