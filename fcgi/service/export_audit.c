#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "fcgi/server/client_address.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/export_audit.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/guid.h"
#include "lib/identity.h"

#define PREFIX         "export-"
#define TICKS_PER_HOUR (INT64_C(3600) * CLOCK_TICKS_PER_S)

/* The files' names are the hour's prefix, and a digest of the caller. */
struct hour {
	char *folder, *prefix;
};

/* A files_each_f. */
static bool
remove_if_past(void *arg, const char *name)
{
	const struct hour *h = arg;

	if (slice_starts(slice_str(name), PREFIX) &&
	    !slice_starts(slice_str(name), h->prefix))
		files_remove(h->folder, name);
	return true;
}

/* The caller frees it. */
static char *
name_file(const struct hour *h, struct slice login, const char *address,
    const char *protocol)
{
	char *caller =
	    xasprintf("%s %s %.*s", protocol, address, (int)login.n, login.p);
	char digest[GUID_TEXT_LEN + 1];
	struct guid id;

	guid_from_name(&id, slice_str(caller));
	guid_print(digest, &id);
	free(caller);
	return xasprintf("%s%s", h->prefix, digest);
}

/* If the file cannot be made, the quota of audit_request() is the limit. */
void
export_audit_page(const struct request *r, const char *protocol, bool is_first)
{
	char from[ADDRESS_TEXT_SIZE], *name;
	struct address address;
	struct hour h;

	if (!r->server->conf->audit)
		return;
	client_address(r, &address);
	address_print(from, &address);
	h.folder = xasprintf("%s/" DATA_AUDIT_FOLDER, r->server->conf->data);
	h.prefix = xasprintf(
	    PREFIX "%" PRId64 "-", clock_now_ticks() / TICKS_PER_HOUR);
	name = name_file(&h, identity_login(r->who), from, protocol);
	if (is_first || !files_have(h.folder, name)) {
		audit_request(r, "ExportRequested",
		    json_pack(
			"{ss ss}", "protocol", protocol, "address", from));
		files_each(h.folder, remove_if_past, &h);
		files_mark(h.folder, name);
	}
	free(name);
	free(h.prefix);
	free(h.folder);
}
