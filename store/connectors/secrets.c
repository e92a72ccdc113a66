#include "config.h"

#include <errno.h>
#include <nettle/hmac.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/bucket/envelope.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/encoding.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/key_file.h"
#include "lib/json/base64.h"
#include "lib/json/object.h"
#include "store/connectors/secrets.h"
#include "store/connectors/settings.h"

#define MAX_KEY_FILE 65536 /* bytes */
#define MIN_KEY      16

enum key_source {
	KEY_OF_SETTING,
	KEY_OF_VARIABLE,
	KEY_OF_CLUSTER,
	KEY_OF_NODE,
	KEY_SOURCES
};

static bool
mentions_any(const char *text, const char *const *words)
{
	while (*words != NULL && strcasestr(text, *words) == NULL)
		words++;
	return *words != NULL;
}

static bool
is_secret(const char *key, const json_t *value)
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

/* The label keeps it apart from other uses of the cluster's secret. */
static struct envelope_key
derive_key(struct slice text)
{
	static const uint8_t label[] = "rill connector secrets";
	struct envelope_key key = {.is_set = true};
	struct hmac_sha256_ctx hmac;

	text = slice_trim(encoding_skip_bom(text));
	hmac_sha256_set_key(&hmac, text.n, (const uint8_t *)text.p);
	hmac_sha256_update(&hmac, sizeof(label), label);
	hmac_sha256_digest(&hmac, sizeof(key.bytes), key.bytes);
	return key;
}

static bool
read_key_file(struct envelope_key *key, const char *path, char *why)
{
	struct buf text = {.limit = MAX_KEY_FILE};

	if ((errno = files_load(path, &text)) != 0 || buf_failed(&text))
		connector_refuse(why,
		    "The key for connectors' secrets cannot be read from %s: "
		    "%m.",
		    path);
	else if (slice_trim(buf_slice(&text)).n < MIN_KEY)
		connector_refuse(why,
		    "The key in %s must have at least %d characters.", path,
		    MIN_KEY);
	else
		*key = derive_key(buf_slice(&text));
	buf_fini(&text);
	return key->is_set;
}

/* The key stays unset if the node does not have this source. */
static bool
load_key(struct envelope_key *key, enum key_source source, const struct conf *c,
    char *why)
{
	const char *variable = getenv(CONF_CONNECTOR_KEY);
	char text[KEY_FILE_LENGTH + 1];

	*key = (struct envelope_key){.is_set = false};
	if (source == KEY_OF_SETTING && c->connector_key_file != NULL)
		return read_key_file(key, c->connector_key_file, why);
	if (source == KEY_OF_VARIABLE && variable != NULL && *variable != '\0')
		*key = derive_key(slice_str(variable));
	if (source == KEY_OF_CLUSTER && c->cluster != NULL &&
	    c->cluster->secret_file != NULL)
		return read_key_file(key, c->cluster->secret_file, why);
	if (source != KEY_OF_NODE)
		return true;
	if ((errno = key_file_obtain(c->data, DATA_CONNECTOR_KEY, text)) != 0)
		return connector_refuse(why,
		    "%s/%s cannot be read or created: %m.", c->data,
		    DATA_CONNECTOR_KEY);
	*key = derive_key(slice_str(text));
	return true;
}

static bool
choose_key(struct envelope_key *key, const struct conf *c, char *why)
{
	enum key_source source;

	for (source = KEY_OF_SETTING; !key->is_set; source++) {
		if (source == KEY_OF_NODE && c->cluster != NULL)
			return connector_refuse(why,
			    "This cluster has no key to encrypt secrets "
			    "with. Set connector_key_file, with the same "
			    "key on every node.");
		if (!load_key(key, source, c, why))
			return false;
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

bool
secrets_seal(json_t *settings, const char *id, const struct conf *c, char *why)
{
	struct envelope_key key = {.is_set = false};
	const struct envelope envelope = {.key = &key, .name = id};
	const char *name;
	json_t *value;

	json_object_foreach(settings, name, value) {
		if (!json_is_string(value) || !is_secret(name, value))
			continue;
		if (!choose_key(&key, c, why))
			return false;
		if (json_object_set_new(
			settings, name, seal_value(&envelope, value)) != 0)
			return connector_refuse(
			    why, "The server is out of memory.");
	}
	return true;
}

/* NULL: no key of this node fits. */
static json_t *
open_value(const json_t *value, const char *id, const struct conf *c, char *why)
{
	struct envelope_key key;
	const struct envelope envelope = {.key = &key, .name = id};
	enum key_source source = KEY_OF_SETTING;
	struct buf text = {0};
	json_t *opened = NULL;
	const char *unused;

	for (; source < KEY_SOURCES && opened == NULL && !is_missing(value);
	     source++) {
		buf_reset(&text);
		if (load_key(&key, source, c, why) && key.is_set &&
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
	const char *name;
	json_t *value;

	connector_refuse(
	    why, "They were encrypted by another server, or with another key.");
	json_object_foreach(settings, name, value)
		if (json_is_object(value) &&
		    json_object_set_new(
			settings, name, open_value(value, id, c, why)) != 0)
			connector_refuse(names, "%s%s%s", names,
			    *names == '\0' ? "" : ", ", name);
	return *names == '\0' ||
	       connector_refuse(
		   why, "Enter these secrets again: %s. %s", names, why);
}
