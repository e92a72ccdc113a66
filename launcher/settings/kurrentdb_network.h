/*
 * kurrentdb_network - KurrentDB's settings for addresses, ports and clusters.
 */
#ifndef LAUNCHER_SETTINGS_KURRENTDB_NETWORK_H
#define LAUNCHER_SETTINGS_KURRENTDB_NETWORK_H

struct overrides;
struct plan;

/* The part of kurrentdb_apply() that comes once TLS and sign-in are settled. */
void kurrentdb_network_apply(struct plan *, const struct overrides *);

#endif
