/*
 * kurrentdb_auth - KurrentDB's settings for OAuth and for stream policies.
 *
 * Both functions die with the name of a setting that cannot be honored.
 */
#ifndef LAUNCHER_SETTINGS_KURRENTDB_AUTH_H
#define LAUNCHER_SETTINGS_KURRENTDB_AUTH_H

struct overrides;
struct plan;

/* Add the section OAuth of AuthenticationConfig, before overrides_finish(). */
void kurrentdb_auth_read_file(struct overrides *);

void kurrentdb_auth_apply(struct plan *, const struct overrides *);

#endif
