#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/json/json.h"

#define FIELD(key) .name = #key, .field = offsetof(struct conf_tls, key)
#define PATH       .read = conf_read_text, .must = "a path of 1 to 1023 bytes"

static const struct conf_member tls_members[] = {
    {FIELD(certificate_file), PATH},
    {FIELD(key_file), PATH},
    {FIELD(password_file), PATH},
    {FIELD(ca_file), PATH},
    {FIELD(client_certificates), .read = conf_read_bool,
	.must = "true or false"},
};
#define MEMBERS ARRAY_SIZE(tls_members)

static enum err
fill_section(struct conf_tls *t, struct json_value v, struct conf_fault *error)
{
	const char *seen[MEMBERS] = {NULL};
	const struct conf_object section = {.name = "\"tls\"",
	    .members = tls_members,
	    .n = MEMBERS,
	    .out = t,
	    .seen = seen};
	enum err e;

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

enum err
conf_tls_read(
    struct conf_tls **out, struct json_value v, struct conf_fault *error)
{
	struct conf_tls *t = xcalloc(1, sizeof(*t));
	enum err e = fill_section(t, v, error);

	if (e == ERR_OK)
		*out = t;
	else
		conf_tls_free(&t);
	return e;
}

void
conf_tls_free(struct conf_tls **tp)
{
	struct conf_tls *t = *tp;

	if (t == NULL)
		return;
	free(t->certificate_file);
	free(t->key_file);
	free(t->password_file);
	free(t->ca_file);
	free(t);
	*tp = NULL;
}
