/*
 * service_config - KurrentDB's settings as the files of Rill's systemd
 * services: rill --write-config, which `rillctl switch settings` runs.
 *
 * The services run as users of their own, in a sandbox, and get no variables.
 * So certificates and secrets become files beside rill.json, and the addresses
 * to listen on go into ../default/rill-gateway.
 */
#ifndef LAUNCHER_SERVICE_CONFIG_H
#define LAUNCHER_SERVICE_CONFIG_H

struct plan;

/*
 * Write them, or with --what-if only say what would be written.  Settings that
 * KurrentDB's do not decide stay as they are.  It dies before it changes a file
 * if the result would be invalid.  Returns an exit status.
 */
int service_config_write(struct plan *);

#endif
