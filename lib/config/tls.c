#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/config/member.h"
#include "lib/config/tls.h"
#include "lib/json/json.h"

#define KEY(key) .name = #key, .field = offsetof(struct conf_tls, key)

const struct conf_member conf_tls_members[] = {
    {KEY(certificate_file), CONF_PATH,
	.help = "The node's certificate and any intermediate ones, in PEM, DER "
		"or PKCS#12 (.p12, .pfx). It may contain the key. Required."},
    {KEY(key_file), CONF_PATH,
	.help = "The private key, in PEM or DER. It may be encrypted."},
    {KEY(password_file), CONF_PATH,
	.help =
	    "A file whose first line is the password of the key or the PKCS#12 "
	    "file. Without it, the password is `$RILL_TLS_PASSWORD`. "
	    "`$RILL_TLS_KEY_PASSWORD` gives `key_file` a different one."},
    {KEY(ca_file), CONF_PATH,
	.help = "The trusted roots: a file, or a folder of files that end in "
		"crt, cert, cer, pem or der."},
    {KEY(client_certificates), CONF_FLAG, .initial = "false",
	.help = "Whether users can sign in with a certificate. It needs "
		"`ca_file`."},
    {.name = NULL},
};

static enum err
read_tls(void *field, struct json_value v, struct conf_fault *error)
{
	struct conf_tls *t = xcalloc(1, sizeof(*t));
	struct conf_object section = {
	    .name = "\"tls\"", .members = conf_tls_members, .out = t};
	enum err e;

	*(struct conf_tls **)field = t;
	if (v.kind != JSON_KIND_OBJECT)
		return conf_refuse(
		    error, v.text.p, "\"tls\" must be an object");
	if ((e = conf_read_members(&section, v, error)) != ERR_OK)
		return e;
	if (t->certificate_file == NULL)
		return conf_refuse(
		    error, v.text.p, "\"tls\" needs \"certificate_file\"");
	if (t->client_certificates && t->ca_file == NULL)
		return conf_refuse(error, v.text.p,
		    "\"client_certificates\" needs \"ca_file\", the authority "
		    "that signs them");
	return ERR_OK;
}

static void
print_tls(struct buf *b, const void *field, const struct conf_member *m)
{
	const struct conf_tls *t = *(struct conf_tls *const *)field;

	(void)m;
	buf_add_str(b, t != NULL ? t->certificate_file : "");
}

static void *
find_tls(void *field, size_t i)
{
	return i == 0 ? *(struct conf_tls **)field : NULL;
}

static void
fini_tls(void *field)
{
	struct conf_tls *t = find_tls(field, 0);

	if (t != NULL)
		conf_members_fini(conf_tls_members, t);
	free(t);
}

const struct conf_type conf_type_tls = {.must = "an object",
    .print = print_tls,
    .fini = fini_tls,
    .read_section = read_tls,
    .item = find_tls};
