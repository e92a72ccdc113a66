#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/files/files.h"
#include "lib/json/base64.h"
#include "lib/json/object.h"
#include "lib/node_client/address.h"
#include "lib/terminal/text.h"
#include "migrate/switch/login.h"
#include "store/connectors/secrets.h"
#include "store/connectors/settings.h"
#include "store/process/switch_status.h"

/* The three of them fit a document, even the key, which is encoded twice. */
#define MAX_AUTHORITIES_BYTES (24 << 10)
#define MAX_CLIENT_FILE_BYTES (8 << 10)

static bool
pack_bytes(json_t *d, const char *name, struct slice bytes)
{
	struct buf text = {0};
	bool is_done;

	base64_add(&text, bytes);
	is_done = !buf_failed(&text) &&
		  json_object_set_new(d, name,
		      json_stringn(text.n > 0 ? text.p : "", text.n)) == 0;
	buf_fini(&text);
	return is_done || ctl_text_fail(false, "out of memory");
}

static bool
pack_text(json_t *d, const char *name, const char *text)
{
	return text == NULL || pack_bytes(d, name, slice_str(text));
}

static bool
pack_file(json_t *d, const char *name, const char *path, size_t limit)
{
	struct buf bytes = {.limit = limit};
	int error;
	bool is_done;

	if (path == NULL)
		return true;
	if ((error = files_load(path, &bytes)) == 0 && buf_failed(&bytes))
		error = ENOMEM;
	if (error == EFBIG)
		ctl_text_fail(0,
		    "%s is over %zu KiB; give a file with only the "
		    "certificates that this server needs",
		    path, limit >> 10);
	else if (error != 0)
		ctl_text_fail(0, "%s: %s", path, strerror(error));
	is_done = error == 0 && pack_bytes(d, name, buf_slice(&bytes));
	buf_fini(&bytes);
	return is_done;
}

/*
 * secrets_seal() goes by the members' names.  The certificate's file may hold
 * the key too.
 */
json_t *
switch_login_pack(const struct ctl_address *a, const struct conf *conf)
{
	json_t *nodes = json_array(), *secrets = json_object();
	json_t *d = json_pack("{so so sb sb sb}", "nodes", nodes, "secrets",
	    secrets, "tls", a->has_tls, "discovers", a->discovers, "trustsAny",
	    a->trusts_any);
	char why[CONNECTOR_WHY_SIZE];
	size_t i;

	for (i = 0; i < a->n; i++)
		json_array_append_new(nodes, json_string(a->nodes[i]));
	if (pack_text(d, "url", a->url) && pack_text(d, "login", a->login) &&
	    pack_file(
		d, "authorities", a->authorities, MAX_AUTHORITIES_BYTES) &&
	    pack_text(secrets, "password", a->password) &&
	    pack_file(secrets, "secretCertificate", a->certificate,
		MAX_CLIENT_FILE_BYTES) &&
	    pack_file(secrets, "secretKey", a->key, MAX_CLIENT_FILE_BYTES) &&
	    (secrets_seal(secrets, SWITCH_LOGIN_SEAL, conf, why) ||
		ctl_text_fail(false, "the login cannot be stored. %s", why)))
		return d;
	json_decref(d);
	return NULL;
}

/* Does nothing if there is no such member. */
static bool
unpack_text(char **text, const json_t *d, const char *name)
{
	struct buf bytes = {0};

	if (json_object_get(d, name) == NULL)
		return true;
	if (base64_add_decoded(&bytes, slice_str(object_text(d, name))) &&
	    !buf_failed(&bytes))
		*text = xstrndup(bytes.n > 0 ? bytes.p : "", bytes.n);
	if (bytes.n > 0)
		explicit_bzero(bytes.p, bytes.n);
	buf_fini(&bytes);
	return *text != NULL ||
	       ctl_text_fail(false, "the stored address is damaged");
}

static bool
unpack_file(char **path, const json_t *d, const char *name)
{
	char *text = NULL;
	int fd;

	if (!unpack_text(&text, d, name))
		return false;
	if (text == NULL)
		return true;
	fd = memfd_create(name, MFD_CLOEXEC);
	if (fd >= 0 && dprintf(fd, "%s", text) >= 0)
		*path = xasprintf("/proc/self/fd/%d", fd);
	else
		ctl_text_fail(0, "cannot keep a certificate in memory: %s",
		    strerror(errno));
	explicit_bzero(text, strlen(text));
	free(text);
	return *path != NULL;
}

bool
switch_login_unpack(struct ctl_address *a, json_t *d, const struct conf *conf)
{
	json_t *secrets = json_object_get(d, "secrets"), *node;
	char why[CONNECTOR_WHY_SIZE];
	size_t i;

	if (!secrets_open(secrets, SWITCH_LOGIN_SEAL, conf, why))
		return ctl_text_fail(false,
		    "no key of this node opens the other server's stored "
		    "login; give its address and the login again");
	a->has_tls = object_flag(d, "tls");
	a->discovers = object_flag(d, "discovers");
	a->trusts_any = object_flag(d, "trustsAny");
	json_array_foreach(json_object_get(d, "nodes"), i, node) {
		if (json_is_string(node))
			ctl_address_add(a, json_string_value(node));
	}
	return unpack_text(&a->url, d, "url") &&
	       unpack_text(&a->login, d, "login") &&
	       unpack_text(&a->password, secrets, "password") &&
	       unpack_file(&a->authorities, d, "authorities") &&
	       unpack_file(&a->certificate, secrets, "secretCertificate") &&
	       unpack_file(&a->key, secrets, "secretKey") &&
	       (a->url != NULL || a->n > 0 ||
		   ctl_text_fail(false, "the stored address is damaged"));
}

void
switch_login_name(char out[CONF_TEXT_MAX + 1], const struct ctl_address *a)
{
	struct buf text = {0};
	size_t i;

	if (a->url != NULL) {
		snprintf(out, CONF_TEXT_MAX + 1, "%s", a->url);
		return;
	}
	buf_printf(&text, "esdb%s://", a->discovers ? "+discover" : "");
	for (i = 0; i < a->n; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "", a->nodes[i]);
	buf_add_str(&text, a->has_tls ? "" : "?tls=false");
	snprintf(out, CONF_TEXT_MAX + 1, "%.*s",
	    buf_failed(&text) ? 0 : (int)text.n, text.p);
	buf_fini(&text);
}
