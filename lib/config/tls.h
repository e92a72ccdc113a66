/*
 * tls - the section "tls" of rill.json: the node's certificate.
 */
#ifndef LIB_CONFIG_TLS_H
#define LIB_CONFIG_TLS_H

#include <stdbool.h>

#include "lib/config/member.h"

/* The variable that has the password if no file does. */
#define CONF_TLS_PASSWORD "RILL_TLS_PASSWORD"
/* The one for a key_file whose password is another. */
#define CONF_TLS_KEY_PASSWORD "RILL_TLS_KEY_PASSWORD"

/* conf_read() makes the paths absolute. */
struct conf_tls {
	char *certificate_file;   /* PEM, DER or PKCS#12; required */
	char *key_file;           /* NULL: the key is in certificate_file */
	char *password_file;      /* NULL: none */
	char *ca_file;            /* a file or a folder; NULL: none */
	bool client_certificates; /* they sign users in; needs ca_file */
};

/* The field of the section is a struct conf_tls *. */
extern const struct conf_type conf_type_tls;
extern const struct conf_member conf_tls_members[];

#endif
