/*
 * keep_alive - when to ping a silent client, and when to give up on it.
 *
 * A ping is HTTP/2's PING or the TCP protocol's heartbeat.  Times are uv_now().
 */
#ifndef GATEWAY_KEEP_ALIVE_H
#define GATEWAY_KEEP_ALIVE_H

#include <stdbool.h>
#include <stdint.h>

struct keep_alive_limits {
	uint32_t interval_ms; /* of silence before a ping */
	uint32_t timeout_ms;  /* for the reply */
};

struct keep_alive {
	int64_t alive_ms; /* when the client last spoke, or was seen to read */
	int64_t pinged_ms;
	bool is_pinged; /* and has sent nothing since */
};

enum keep_alive_action { KEEP_ALIVE_WAIT, KEEP_ALIVE_PING, KEEP_ALIVE_CLOSE };

/* The client has connected, or has sent something. */
void keep_alive_reset(struct keep_alive *, int64_t now);

/*
 * What the caller must do now.  The timeout counts from the ping, so a pause of
 * the gateway does not close connections that were never pinged.
 */
enum keep_alive_action keep_alive_check(
    struct keep_alive *, const struct keep_alive_limits *, int64_t now);

#endif
