/*
 * login - the peer's address with all that signs in there, as a document of the
 * store.
 *
 * The service runs as another user than the command, in a sandbox, and on any
 * member.  So the document has the contents of the files that the address
 * names.  The password and the client's key are sealed as the secrets of
 * connectors are.  Failures are reported.
 */
#ifndef MIGRATE_SWITCH_LOGIN_H
#define MIGRATE_SWITCH_LOGIN_H

#include <jansson.h>
#include <stdbool.h>

#include "lib/config/text.h"

struct conf;
struct ctl_address;

/* The caller releases it.  NULL: a file cannot be read, or there is no key. */
json_t *switch_login_pack(const struct ctl_address *, const struct conf *);

/*
 * The address is zero at first, and is to be freed either way.  Its files are
 * in this process's memory, and last until it ends.
 */
bool switch_login_unpack(
    struct ctl_address *, json_t *document, const struct conf *);

/* The address as a client would type it, without a login or files. */
void switch_login_name(char out[CONF_TEXT_MAX + 1], const struct ctl_address *);

#endif
