#include "config.h"

#include <ctype.h>
#include <strings.h>

#include "lib/config/conf.h"
#include "lib/json/base64.h"
#include "lib/json/object.h"
#include "store/connectors/keys.h"
#include "store/connectors/secrets.h"
#include "store/connectors/settings.h"

/* Of the words in a URL. */
#define MAX_ABBREVIATION 3 /* any letters and digits, as in v2 */
#define MAX_NUMBER       4
#define MAX_SMALL_RUN    14 /* small letters in a row */

static bool
mentions_any(const char *text, const char *const *words)
{
	while (*words != NULL && strcasestr(text, *words) == NULL)
		words++;
	return *words != NULL;
}

static bool
is_named_secret(const char *key, const json_t *value)
{
	static const char *const in_keys[] = {
	    "password", "secret", "token", "connectionString", NULL};
	static const char *const in_headers[] = {
	    "auth", "key", "cookie", "signature", NULL};
	static const char *const in_urls[] = {"@", "key=", "token=", "secret=",
	    "password=", "code=", "sig=", "signature=", NULL};

	if (json_string_length(value) == 0)
		return json_is_object(value);
	if (strcasecmp(key, "url") == 0)
		return mentions_any(json_string_value(value), in_urls);
	return mentions_any(key, in_keys) ||
	       (strncasecmp(key, SETTING_HEADERS, strlen(SETTING_HEADERS)) ==
		       0 &&
		   mentions_any(key, in_headers));
}

/* As "orders", "orderPlaced" and "2026" are, but hardly any random token. */
static bool
is_word(const char *p, size_t n)
{
	size_t i, run = 0;

	if (n <= MAX_ABBREVIATION ||
	    (n <= MAX_NUMBER && strspn(p, "0123456789") == n))
		return true;
	for (i = 0; i < n; i++) {
		run = islower((unsigned char)p[i]) ? run + 1 : 0;
		if (run > MAX_SMALL_RUN || isdigit((unsigned char)p[i]) ||
		    (run == 0 && !(islower((unsigned char)p[i + 1]) &&
				     islower((unsigned char)p[i + 2]))))
			return false;
	}
	return true;
}

/* Chat services put their tokens into the path, without any name. */
static bool
may_have_token(const char *url)
{
	static const char *const hints[] = {
	    "secret", "token", "password", "private", NULL};
	const char *p = strstr(url, "://");
	size_t n;

	if (p == NULL)
		return false;
	p += 3 + strcspn(p + 3, "/?#");
	if (mentions_any(p, hints))
		return true;
	for (; *p != '\0'; p += n > 0 ? n : 1) {
		for (n = 0; isalnum((unsigned char)p[n]);)
			n++;
		if (!is_word(p, n))
			return true;
	}
	return false;
}

static bool
is_secret(const char *key, const json_t *value)
{
	return is_named_secret(key, value) ||
	       (strcasecmp(key, "url") == 0 && json_is_string(value) &&
		   may_have_token(json_string_value(value)));
}

static bool
is_missing(const json_t *value)
{
	return json_is_object(value) && json_object_size(value) == 0;
}

json_t *
secrets_mask(json_t *settings)
{
	json_t *shown = json_copy(settings), *value;
	const char *key;

	json_object_foreach(settings, key, value)
		if (is_secret(key, value))
			json_object_set_new(shown, key,
			    json_string(is_missing(value) ? "" : SECRET_MASK));
	return shown;
}

bool
secrets_has_plain_url(json_t *settings)
{
	const json_t *url = setting_find(settings, "url");

	return json_is_string(url) && is_secret("url", url);
}

bool
secrets_keep(json_t *settings, json_t *old, char *why)
{
	json_t *value, *before;
	const char *key;

	json_object_foreach(settings, key, value) {
		before = setting_find(old, key);
		if (!object_has_text(settings, key, SECRET_MASK) &&
		    !(is_missing(before) && json_string_length(value) == 0))
			continue;
		if (before == NULL)
			return connector_refuse(why,
			    "\"%s\" has no earlier value to keep; give the "
			    "secret itself.",
			    key);
		json_object_set(settings, key, before);
	}
	return true;
}

static json_t *
seal_value(const struct envelope *envelope, const json_t *value)
{
	struct buf sealed = {0}, text = {0};
	json_t *stored = NULL;

	if (envelope_seal(&sealed, envelope,
		slice_str(json_string_value(value))) == ERR_OK)
		base64_add(&text, buf_slice(&sealed));
	buf_fini_part(&sealed, &text);
	if (!buf_failed(&text) && text.n > 0)
		stored = json_pack("{ss%}", "sealed", text.p, text.n);
	buf_fini(&text);
	return stored;
}

/* A cluster without a key can still have webhooks with any path. */
bool
secrets_seal(json_t *settings, const char *id, const struct conf *c, char *why)
{
	struct connector_key k = {.source = KEY_OF_SETTING};
	const struct envelope envelope = {.key = &k.key, .name = id};
	const char *name;
	json_t *value;

	json_object_foreach(settings, name, value) {
		if (!json_is_string(value) || !is_secret(name, value))
			continue;
		if (!connector_key_choose(&k, c, why)) {
			if (c->cluster != NULL && k.source == KEY_OF_NODE &&
			    !is_named_secret(name, value))
				continue;
			return false;
		}
		if (json_object_set_new(
			settings, name, seal_value(&envelope, value)) != 0)
			return connector_refuse(
			    why, "The server is out of memory.");
	}
	return true;
}

/* NULL: no key of this node fits.  Else *source is the first that does. */
static json_t *
open_value(const json_t *value, const char *id, const struct conf *c,
    enum key_source *source, char *why)
{
	struct connector_key k = {.source = KEY_OF_SETTING};
	const struct envelope envelope = {.key = &k.key, .name = id};
	struct buf text = {0};
	json_t *opened = NULL;
	const char *unused;

	for (; k.source < KEY_SOURCES && opened == NULL && !is_missing(value);
	     k.source++) {
		*source = k.source;
		buf_reset(&text);
		if (connector_key_load(&k, c, why) && k.key.is_set &&
		    base64_add_decoded(
			&text, slice_str(object_text(value, "sealed"))) &&
		    envelope_open(&text, &envelope, &unused) == ERR_OK &&
		    !buf_failed(&text))
			opened = json_stringn(text.p, text.n);
	}
	buf_fini(&text);
	return opened;
}

bool
secrets_open(json_t *settings, const char *id, const struct conf *c, char *why)
{
	char names[CONNECTOR_WHY_SIZE] = "";
	enum key_source unused;
	const char *name;
	json_t *value;

	connector_refuse(
	    why, "They were encrypted by another server, or with another key.");
	json_object_foreach(settings, name, value)
		if (json_is_object(value) &&
		    json_object_set_new(settings, name,
			open_value(value, id, c, &unused, why)) != 0)
			connector_refuse(names, "%s%s%s", names,
			    *names == '\0' ? "" : ", ", name);
	return *names == '\0' ||
	       connector_refuse(why, SECRETS_UNREADABLE " %s. %s", names, why);
}

/* Equal texts get equal envelopes, or the settings would differ from active. */
static void
reseal_value(struct secrets_review *r, json_t *done, json_t *settings,
    const char *name, const json_t *plain)
{
	const struct envelope envelope = {.key = &r->key->key, .name = r->id};
	const char *text = json_string_value(plain);

	if (json_object_get(done, text) == NULL)
		json_object_set_new(done, text, seal_value(&envelope, plain));
	if (json_object_set(settings, name, json_object_get(done, text)) == 0)
		r->is_changed = true;
}

static void
review_settings(struct secrets_review *r, json_t *done, json_t *settings)
{
	char unused[CONNECTOR_WHY_SIZE];
	enum key_source source;
	json_t *value, *plain;
	const char *name;

	json_object_foreach(settings, name, value) {
		if (!json_is_object(value) || is_missing(value))
			continue;
		plain = open_value(value, r->id, r->conf, &source, unused);
		if (plain == NULL)
			r->has_unreadable = true;
		else if (r->key != NULL && source > r->key->source)
			reseal_value(r, done, settings, name, plain);
		else if (source >= KEY_OF_NODE)
			r->needs_own_file = true;
		json_decref(plain);
	}
}

/* Each copy of the settings, wherever the definition has it, names the type. */
static void
review_object(struct secrets_review *r, json_t *done, json_t *object)
{
	const char *name;
	json_t *value;

	if (setting_find(object, "instanceTypeName") != NULL) {
		review_settings(r, done, object);
		return;
	}
	json_object_foreach(object, name, value) {
		review_object(r, done, value);
	}
}

void
secrets_review(struct secrets_review *r, json_t *definition)
{
	json_t *done = json_object();

	review_object(r, done, definition);
	json_decref(done);
}

void
secrets_review_settings(struct secrets_review *r, json_t *settings)
{
	json_t *done = json_object();

	review_settings(r, done, settings);
	json_decref(done);
}
