#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/hex.h"
#include "lib/node_client/address.h"
#include "lib/shell_word.h"
#include "lib/terminal/text.h"

#define DISCOVER "+discover"
#define TCP_PORT ":1113"

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static const char *advised_command = "migrate";

static const char *const schemes[] = {"esdb", "kurrentdb", "kurrent", "kdb"};

/* Options that are for applications; a pasted string may have them. */
static const char *const ignored[] = {"connectionName", "defaultDeadline",
    "discoveryInterval", "gossipTimeout", "keepAliveInterval",
    "keepAliveTimeout", "maxDiscoverAttempts", "nodePreference",
    "throwOnAppendFailure"};

static bool
is_word(struct slice s, const char *word)
{
	return s.n == strlen(word) && strncasecmp(s.p, word, s.n) == 0;
}

static bool
is_among(struct slice s, const char *const *words, size_t n)
{
	while (n > 0 && !is_word(s, words[n - 1]))
		n--;
	return n > 0;
}

static bool
is_made_of(struct slice s, const char *characters)
{
	size_t i = 0;

	while (i < s.n && strchr(characters, s.p[i]) != NULL)
		i++;
	return s.n > 0 && i == s.n;
}

/* A percent sign without two digits stands for itself. */
static char *
decode_text(struct slice s)
{
	char *text = xmalloc(s.n + 1);
	size_t i, n = 0;
	int byte;

	for (i = 0; i < s.n; i++) {
		byte =
		    s.p[i] == '%' && i + 2 < s.n ? hex_byte(s.p + i + 1) : -1;
		text[n++] = byte > 0 ? (char)byte : s.p[i];
		i += byte > 0 ? 2 : 0;
	}
	text[n] = '\0';
	return text;
}

static bool
is_port(struct slice s)
{
	long port =
	    is_made_of(s, DIGITS) && s.n <= 5 ? strtol(s.p, NULL, 10) : 0;

	return port >= 1 && port <= 65535;
}

/* HOST or HOST:PORT; an IPv6 address stands in brackets. */
static bool
add_node(struct ctl_address *a, struct slice node, const char *port)
{
	bool is_v6 = slice_starts(node, "[");
	size_t n = is_v6 ? slice_find(node, ']') + 1 : slice_find(node, ':');

	if (a->n == CTL_ADDRESS_NODES || n > node.n ||
	    !(is_v6 ? is_made_of(slice(node.p + 1, n - 2), DIGITS LETTERS ":.%")
		    : is_made_of(slice(node.p, n), DIGITS LETTERS "-._")))
		return false;
	if (n < node.n &&
	    (node.p[n] != ':' || !is_port(slice_from(node, n + 1))))
		return false;
	a->nodes[a->n++] = xasprintf("%.*s%s%s", (int)node.n, node.p,
	    n < node.n ? "" : ":", n < node.n ? "" : port);
	return true;
}

void
ctl_address_add(struct ctl_address *a, const char *node)
{
	size_t i = 0;

	while (i < a->n && strcmp(a->nodes[i], node) != 0)
		i++;
	if (i == a->n)
		add_node(a, slice_str(node), CTL_ADDRESS_PORT);
}

static bool
read_nodes(struct ctl_address *a, struct slice rest)
{
	if (rest.n > 0 && rest.p[rest.n - 1] == '/')
		rest.n--;
	while (rest.p != NULL)
		if (!add_node(a, slice_take(&rest, ','), CTL_ADDRESS_PORT))
			return ctl_text_fail(false,
			    "an address can list up to %d hosts, as in "
			    "'esdb://admin@old1:2113,old2:2113?tls=false'.  In "
			    "a password, write ? as %%3F",
			    CTL_ADDRESS_NODES);
	return true;
}

static bool
read_switch(bool *out, struct slice name, struct slice value)
{
	*out = is_word(value, "true");
	return *out || is_word(value, "false") ||
	       ctl_text_fail(
		   false, "%.*s must be true or false", (int)name.n, name.p);
}

static bool
read_path(char **out, struct slice value)
{
	free(*out);
	*out = decode_text(value);
	return true;
}

static bool
read_option(struct ctl_address *a, struct slice value)
{
	struct slice name = slice_take(&value, '=');
	bool verifies;

	if (is_word(name, "tls"))
		return read_switch(&a->has_tls, name, value);
	if (is_word(name, "tlsVerifyCert")) {
		if (!read_switch(&verifies, name, value))
			return false;
		a->trusts_any = !verifies;
		return true;
	}
	if (is_word(name, "tlsCaFile"))
		return read_path(&a->authorities, value);
	if (is_word(name, "userCertFile"))
		return read_path(&a->certificate, value);
	if (is_word(name, "userKeyFile"))
		return read_path(&a->key, value);
	if (name.n == 0 || is_among(name, ignored, ARRAY_SIZE(ignored)))
		return true;
	/* Anything else may be the end of a password. */
	return ctl_text_fail(false,
	    "the address has an unknown option \"%.*s\"; valid options are "
	    "tls, tlsVerifyCert, tlsCaFile, userCertFile and userKeyFile",
	    is_made_of(name, LETTERS "-_") ? (int)name.n : 0, name.p);
}

/* Read LOGIN:PASSWORD@, if that is there.  Returns what follows it. */
static char *
read_login(struct ctl_address *a, char *text)
{
	char *at = memrchr(text, '@', strcspn(text, "?"));
	struct slice rest, login;

	if (at == NULL)
		return text;
	rest = slice(text, (size_t)(at - text));
	login = slice_take(&rest, ':');
	if (login.n > 0)
		a->login = decode_text(login);
	if (rest.p != NULL) {
		a->password = decode_text(rest);
		memset(at - rest.n, '*', rest.n);
	}
	return at + 1;
}

/* What follows "://". */
static bool
read_connection(struct ctl_address *a, char *text)
{
	struct slice rest = slice_str(read_login(a, text));

	a->has_tls = true;
	if (!read_nodes(a, slice_take(&rest, '?')))
		return false;
	while (rest.p != NULL)
		if (!read_option(a, slice_take(&rest, '&')))
			return false;
	return true;
}

/* libcurl reads it; its node is kept for advice, and to find checkpoints. */
static void
read_url(struct ctl_address *a, const char *url, struct slice rest)
{
	struct slice node = slice_take(&rest, '/');

	a->url = xstrdup(url);
	if (rest.n == 0)
		add_node(a, node, a->has_tls ? "443" : "80");
}

/* Such as tcp://, which clients of the TCP protocol have. */
static bool
refuse_scheme(struct ctl_address *a)
{
	char *port;
	size_t i;

	for (i = 0; i < a->n; i++)
		if (strcmp(port = strrchr(a->nodes[i], ':'), TCP_PORT) == 0)
			memcpy(port + 1, CTL_ADDRESS_PORT, 4);
	ctl_address_advise(a,
	    "an address must start with esdb:// or kurrentdb://, or with "
	    "http:// for versions before 20.  Try:");
	return false;
}

/* A pasted address may come with blanks, or with the line end of Windows. */
static char *
trim_word(char *word)
{
	struct slice text = slice_trim(slice_str(word));

	word += text.p - word;
	word[text.n] = '\0';
	return word;
}

bool
ctl_address_read(struct ctl_address *a, char *typed)
{
	char *word = trim_word(typed), *end = strstr(word, "://");
	struct slice scheme =
	    slice(word, end == NULL ? 0 : (size_t)(end - word));
	size_t plus = slice_find(scheme, '+');

	*a = (struct ctl_address){.has_tls = is_word(scheme, "https")};
	if (end == NULL || a->has_tls || is_word(scheme, "http")) {
		read_url(a, word, slice_str(end == NULL ? word : end + 3));
		return true;
	}
	if (!read_connection(a, end + 3))
		return false;
	a->discovers = is_word(slice_from(scheme, plus), DISCOVER);
	if (a->discovers)
		scheme.n = plus;
	return is_among(scheme, schemes, ARRAY_SIZE(schemes)) ||
	       refuse_scheme(a);
}

void
ctl_address_fini(struct ctl_address *a)
{
	while (a->n > 0)
		free(a->nodes[--a->n]);
	if (a->password != NULL)
		explicit_bzero(a->password, strlen(a->password));
	free(a->password);
	free(a->login);
	free(a->key);
	free(a->certificate);
	free(a->authorities);
	free(a->url);
}

/* So that it can stand between single quotes, and is read back as it is. */
static void
add_encoded(struct buf *b, const char *text)
{
	for (; *text != '\0'; text++)
		if (strchr(DIGITS LETTERS "-._~/$", *text) != NULL)
			buf_add_char(b, *text);
		else
			buf_printf(b, "%%%02X", (unsigned char)*text);
}

/* Unless value is NULL. */
static void
add_option(struct buf *b, const char *name, const char *value)
{
	if (value == NULL)
		return;
	buf_printf(
	    b, "%c%s=", slice_find(buf_slice(b), '?') < b->n ? '&' : '?', name);
	add_encoded(b, value);
}

static void
print_connection(struct buf *b, const struct ctl_address *a)
{
	size_t i;

	buf_printf(b, "'esdb%s://", a->discovers ? DISCOVER : "");
	if (a->login != NULL) {
		add_encoded(b, a->login);
		buf_add_char(b, '@');
	}
	for (i = 0; i < a->n; i++)
		buf_printf(b, "%s%s", i == 0 ? "" : ",", a->nodes[i]);
	if (a->has_tls) {
		add_option(b, "tlsVerifyCert", a->trusts_any ? "false" : NULL);
		add_option(b, "tlsCaFile", a->authorities);
		add_option(b, "userCertFile", a->certificate);
		add_option(b, "userKeyFile", a->key);
	} else {
		add_option(b, "tls", "false");
	}
	buf_add_char(b, '\'');
}

static void
add_argument(struct buf *b, const char *option, const char *value)
{
	char *word = shell_word(value);

	buf_printf(b, " %s %s", option, word);
	free(word);
}

static void
print_url(struct buf *b, const struct ctl_address *a)
{
	buf_add_str(b, a->url);
	if (a->login != NULL)
		add_argument(b, "--user", a->login);
	if (a->has_tls && a->authorities != NULL)
		add_argument(b, "--cacert", a->authorities);
}

void
ctl_address_advise_for(const char *command)
{
	advised_command = command;
}

void
ctl_address_advise(const struct ctl_address *a, const char *fmt, ...)
{
	struct buf typed = {0};
	char *why;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&why, fmt, ap) < 0)
		abort(); /* as xasprintf() would */
	va_end(ap);
	ctl_text_complain(why);
	(a->url == NULL ? print_connection : print_url)(&typed, a);
	fprintf(stderr, "  rillctl %s ", advised_command);
	if (!buf_failed(&typed))
		ctl_text_print(stderr, buf_slice(&typed));
	fputs("\n  (add any other options that you gave)\n", stderr);
	buf_fini(&typed);
	free(why);
}
