/*
 * tls - the section "tls" of rill.json: the node's certificate.
 */
#ifndef LIB_CONFIG_TLS_H
#define LIB_CONFIG_TLS_H

#include <stdbool.h>

#include "lib/err.h"

/* The variable that has the password if no file does. */
#define CONF_TLS_PASSWORD "RILL_TLS_PASSWORD"
/* The one for a key_file whose password is another. */
#define CONF_TLS_KEY_PASSWORD "RILL_TLS_KEY_PASSWORD"

struct conf_fault; /* see text.h */
struct json_value;

/* conf_read() makes the paths absolute. */
struct conf_tls {
	char *certificate_file;   /* PEM, DER or PKCS#12; required */
	char *key_file;           /* NULL: the key is in certificate_file */
	char *password_file;      /* NULL: none */
	char *ca_file;            /* a file or a folder; NULL: none */
	bool client_certificates; /* they sign users in; needs ca_file */
};

/*
 * Read the section.  The caller frees *out.  ERR_INVALID: *out is unchanged and
 * the error says what is wrong.
 */
enum err conf_tls_read(
    struct conf_tls **out, struct json_value, struct conf_fault *);

/* Clears the pointer; accepts NULL inside. */
void conf_tls_free(struct conf_tls **);

#endif
