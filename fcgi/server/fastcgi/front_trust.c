#include "config.h"

#include <netdb.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/net/unix_socket.h"
#include "protocol/mux.h"

#define GATEWAY_USER "rill-gateway" /* as in the systemd units */

#define NO_USER ((uid_t)-1)

struct grant {
	struct front_peer peer;
	enum front_level level;
};

struct front_trust {
	uid_t own_user;
	pid_t lighttpd; /* its process group; 0: this is no node of rill(1) */
	atomic_bool has_warned[FRONT_GATEWAY + 1];
	size_t ngrants;
	struct grant grants[]; /* the higher level first */
};

struct front_peer
front_peer_of(int fd)
{
	struct front_peer peer = {.kind = FRONT_UNKNOWN};
	socklen_t n = sizeof(peer.process);
	struct sockaddr_storage name;
	char text[NI_MAXHOST];

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer.process, &n) == 0 &&
	    peer.process.uid != NO_USER) {
		peer.kind = FRONT_UNIX;
		peer.has_gateway_label =
		    unix_socket_peer_is(fd, MUX_GATEWAY_LABEL);
		return peer;
	}
	n = sizeof(name);
	if (getpeername(fd, (struct sockaddr *)&name, &n) == 0 &&
	    getnameinfo((struct sockaddr *)&name, n, text, sizeof(text), NULL,
		0, NI_NUMERICHOST) == 0 &&
	    address_parse(&peer.address, slice_str(text)))
		peer.kind = FRONT_TCP;
	return peer;
}

/* False: the name is no IP address, user or user id. */
static bool
add_grant(struct front_trust *t, const char *name, enum front_level level)
{
	struct front_peer peer = {.kind = FRONT_UNIX};
	const struct passwd *user;
	int64_t id;

	if (address_parse(&peer.address, slice_str(name)))
		peer.kind = FRONT_TCP;
	else if ((user = getpwnam(name)) != NULL)
		peer.process.uid = user->pw_uid;
	else if (header_number(slice_str(name), &id) && id >= 0 && id < NO_USER)
		peer.process.uid = (uid_t)id;
	else
		return false;
	t->grants[t->ngrants++] = (struct grant){peer, level};
	return true;
}

static const char *
setting_of(enum front_level level)
{
	return level == FRONT_GATEWAY ? "trusted_gateways"
				      : "trusted_web_servers";
}

static void
add_grants(struct front_trust *t, const struct conf_names *names,
    enum front_level level)
{
	size_t i;

	for (i = 0; i < names->n; i++)
		if (!add_grant(t, names->items[i], level))
			log_warn("trust", "%s: there is no user %s",
			    setting_of(level), names->items[i]);
}

struct front_trust *
front_trust_new(const struct conf *c)
{
	size_t max = 1 + c->trusted_gateways.n + c->trusted_web_servers.n;
	struct front_trust *t =
	    xcalloc(1, sizeof(*t) + max * sizeof(t->grants[0]));

	t->own_user = geteuid();
	if (getenv(CONF_LAUNCHED) != NULL)
		t->lighttpd = getpgrp();
	add_grant(t, GATEWAY_USER, FRONT_GATEWAY);
	add_grants(t, &c->trusted_gateways, FRONT_GATEWAY);
	add_grants(t, &c->trusted_web_servers, FRONT_WEB_SERVER);
	return t;
}

static bool
is_same_peer(const struct front_peer *a, const struct front_peer *b)
{
	if (a->kind != b->kind)
		return false;
	return a->kind == FRONT_UNIX
		   ? a->process.uid == b->process.uid
		   : memcmp(&a->address, &b->address, sizeof(a->address)) == 0;
}

static enum front_level
granted_level(const struct front_trust *t, const struct front_peer *peer)
{
	size_t i;

	for (i = 0; i < t->ngrants; i++)
		if (is_same_peer(&t->grants[i].peer, peer))
			return t->grants[i].level;
	return FRONT_UNTRUSTED;
}

static bool
is_own_user(const struct front_trust *t, const struct front_peer *peer)
{
	return peer->kind == FRONT_UNIX &&
	       (peer->process.uid == t->own_user || peer->process.uid == 0);
}

/*
 * Root and the worker's own user can read the store's files, so nothing can be
 * kept from them.  Their programs are told apart only so that one which relays
 * other people's bytes does not hand out rights.
 */
static enum front_level
own_level(const struct front_trust *t, const struct front_peer *peer,
    enum front_level needed)
{
	const struct ucred *p = &peer->process;
	enum front_level min =
	    t->lighttpd != 0 ? FRONT_UNTRUSTED : FRONT_WEB_SERVER;

	if (!is_own_user(t, peer))
		return FRONT_UNTRUSTED;
	if (needed <= min || p->pid == t->lighttpd || peer->has_gateway_label ||
	    (t->lighttpd != 0 && getpgid(p->pid) == t->lighttpd))
		return needed;
	return min;
}

static enum front_level
needed_level(const struct request *r)
{
	if (request_has(r, HEADER_INSECURE) ||
	    slice_is(request_header(r, HEADER_SSL_CIPHER), FRONT_USER_VERIFIED))
		return FRONT_GATEWAY;
	return request_has(r, HEADER_REMOTE_ADDRESS) ? FRONT_WEB_SERVER
						     : FRONT_UNTRUSTED;
}

static void
warn_of_peer(const struct front_peer *peer, enum front_level needed)
{
	char who[ADDRESS_TEXT_SIZE] = "an unknown sender";

	if (peer->kind == FRONT_TCP)
		address_print(who, &peer->address);
	else if (peer->kind == FRONT_UNIX)
		snprintf(who, sizeof(who), "user id %u", peer->process.uid);
	log_warn("trust", "ignoring %s from %s, which is not in %s",
	    needed == FRONT_GATEWAY ? "insecure mode and client certificates"
				    : "client addresses",
	    who, setting_of(needed));
}

enum front_level
front_trust_check(const struct request *r)
{
	enum front_level needed = needed_level(r), granted, own;
	struct front_trust *t = r->server->front_trust;
	struct front_peer peer;

	if (needed == FRONT_UNTRUSTED || t == NULL)
		return FRONT_UNTRUSTED;
	peer = r->mux_call != NULL ? *r->mux_call->peer
				   : front_peer_of(r->fcgx.ipcFd);
	if ((granted = granted_level(t, &peer)) >= needed ||
	    (own = own_level(t, &peer, needed)) == needed)
		return needed;
	if (!atomic_exchange(&t->has_warned[needed], true))
		warn_of_peer(&peer, needed);
	return MAX(granted, own);
}

void
front_trust_filter(struct request *r)
{
	const struct slice absent = {0};

	if (r->front_level < FRONT_GATEWAY) {
		r->headers[HEADER_INSECURE] = absent;
		r->headers[HEADER_SSL_CIPHER] = absent;
		r->headers[HEADER_SSL_COMMON_NAME] = absent;
	}
	if (r->front_level < FRONT_WEB_SERVER) {
		r->headers[HEADER_REMOTE_ADDRESS] = absent;
		r->headers[HEADER_REMOTE_PORT] = absent;
	}
}

bool
front_trust_is_gateway(const struct front_trust *t, int fd)
{
	const struct front_peer peer = front_peer_of(fd);

	return t != NULL && (granted_level(t, &peer) == FRONT_GATEWAY ||
				is_own_user(t, &peer));
}
