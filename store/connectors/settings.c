#include "config.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/base64.h"
#include "lib/json/string.h"
#include "lib/net/http_client.h"
#include "lib/regex/pattern.h"
#include "lib/spelling.h"
#include "store/connectors/filter.h"
#include "store/connectors/settings.h"
#include "store/connectors/sql_mapping.h"

#define MAX_KEYS        200
#define MAX_KEY         200 /* bytes */
#define MAX_LEVELS      8   /* of a key */
#define MIN_SIGNING_KEY 24  /* bytes, as Standard Webhooks requires */
#define A_DAY_MS        86400000

#define ANY  CONNECTOR_OTHER
#define FLAG "true, false"

static const struct known_setting {
	enum connector_type type;
	const char *key, *otherwise;
	const char *words; /* the choices; NULL: it is a text or a number */
	int64_t min, max;  /* both 0: it is no number */
	bool is_required;
} known[] = {
    {ANY, "instanceTypeName", .is_required = true},
    {ANY, "subscription:filter:scope", .words = "stream, record, unspecified"},
    {ANY, "subscription:filter:filterType",
	.words = "streamId, prefix, regex, jsonPath, unspecified"},
    {ANY, .key = "subscription:filter:expression"},
    {ANY, "subscription:initialPosition", "latest",
	.words = "latest, earliest"},
    {ANY, "transformer:enabled", "false", .words = FLAG},
    {ANY, .key = "transformer:function"},
    {ANY, .key = "rights"},
    {ANY, "autocommit:interval", "5000", .max = A_DAY_MS},
    {ANY, "autocommit:recordsThreshold", "1000", .max = INT32_MAX},
    {ANY, "resilience:enabled", "true", .words = FLAG},
    {ANY, SETTING_FIRST_DELAY, "5000", .max = A_DAY_MS},
    {ANY, "resilience:commandTimeout", "30", .min = 1, .max = 3600},
    {ANY, "resilience:connectionTimeout", "15", .min = 1, .max = 3600},
    {ANY, "headers:ignoreSystem", "true", .words = FLAG},
    {ANY, .key = "authentication:username"},
    {ANY, .key = "authentication:password"},
    {ANY, .key = "tls:ca"},

    {CONNECTOR_HTTP, "url", .is_required = true},
    {CONNECTOR_HTTP, "method", "POST",
	.words = "POST, PUT, PATCH, DELETE, GET"},
    {CONNECTOR_HTTP, "authentication:method", "None",
	.words = "None, Basic, Bearer"},
    {CONNECTOR_HTTP, .key = "authentication:basic:username"},
    {CONNECTOR_HTTP, .key = "authentication:basic:password"},
    {CONNECTOR_HTTP, .key = "authentication:bearer:token"},
    {CONNECTOR_HTTP, "pooledConnectionLifetime", .otherwise = "00:05:00"},
    {CONNECTOR_HTTP, .key = "signature:secret"},
    {CONNECTOR_HTTP, .key = "signature:secondSecret"},
    {CONNECTOR_HTTP, "format", "data", .words = "data, cloudEvents"},
    {CONNECTOR_HTTP, "batchSize", "1", .min = 1, .max = 100},
    {CONNECTOR_HTTP, "concurrency", "16", .min = 1, .max = 256},
    {CONNECTOR_HTTP, "resilience:maxRetries", "30", .max = INT32_MAX},
    {CONNECTOR_HTTP, "resilience:thirdDelayBound:delayMs", "3600000",
	.max = A_DAY_MS},

    {CONNECTOR_SQL, "type", .words = "PostgreSql"},
    {CONNECTOR_SQL, "connectionString", .is_required = true},
    {CONNECTOR_SQL, .key = "table"},
    {CONNECTOR_SQL, .key = "sql"},
    {CONNECTOR_SQL, .key = "reducer:mappings"},

    {CONNECTOR_KAFKA, "topic", .is_required = true},
    {CONNECTOR_KAFKA, "bootstrapServers", .otherwise = "localhost:9092"},
    {CONNECTOR_KAFKA, "authentication:securityProtocol", "plaintext",
	.words = "plaintext, ssl, saslPlaintext, saslSsl"},
    {CONNECTOR_KAFKA, "authentication:saslMechanism", "plain",
	.words = "plain, scramSha256, scramSha512"},
    {CONNECTOR_KAFKA, "partitionKeyExtraction:enabled", "false", .words = FLAG},
    {CONNECTOR_KAFKA, "partitionKeyExtraction:source",
	.words = "partitionKey, stream, streamSuffix, headers, unspecified"},
    {CONNECTOR_KAFKA, .key = "partitionKeyExtraction:expression"},
    {CONNECTOR_KAFKA, "compression:type", "zstd",
	.words = "none, gzip, snappy, lz4, zstd"},
    {CONNECTOR_KAFKA, "compression:level", "6", .min = -1, .max = 12},
    {CONNECTOR_KAFKA, "maxMessageBytes", "1000000", .min = 1000,
	.max = 1000000000},
};

bool
connector_refuse(char *why, const char *fmt, ...)
{
	char text[CONNECTOR_WHY_SIZE]; /* why may be an argument */
	struct slice valid;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	valid = slice_trim(json_utf8_prefix(slice_str(text), sizeof(text)));
	memcpy(why, valid.p, valid.n);
	why[valid.n] = '\0';
	return false;
}

json_t *
setting_find(json_t *settings, const char *key)
{
	const char *name;
	json_t *value;

	json_object_foreach(settings, name, value)
		if (strcasecmp(name, key) == 0)
			return value;
	return NULL;
}

bool
setting_is_given(json_t *settings, const char *key)
{
	const json_t *value = setting_find(settings, key);

	return json_is_object(value) || json_string_length(value) > 0;
}

const char *
setting_text(json_t *settings, const char *key)
{
	const json_t *value = setting_find(settings, key);
	size_t i;

	if (json_string_length(value) > 0)
		return json_string_value(value);
	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (known[i].otherwise != NULL &&
		    strcmp(known[i].key, key) == 0)
			return known[i].otherwise;
	return "";
}

int64_t
setting_number(json_t *settings, const char *key)
{
	return strtoll(setting_text(settings, key), NULL, 10);
}

bool
setting_is(json_t *settings, const char *key, const char *in_any_case)
{
	return strcasecmp(setting_text(settings, key), in_any_case) == 0;
}

/* http-sink is also called HttpSink, with or without a namespace. */
enum connector_type
connector_type_of(json_t *settings)
{
	static const char *const names[] = {"httpsink", "sqlsink", "kafkasink"};
	const char *name = setting_text(settings, "instanceTypeName"),
		   *dot = strrchr(name, '.');
	enum connector_type type = CONNECTOR_HTTP;
	char folded[SPELLING_SIZE];

	spelling_fold(folded, slice_str(dot != NULL ? dot : name));
	while (type < CONNECTOR_OTHER && strcmp(folded, names[type]) != 0)
		type++;
	return type;
}

bool
connector_is_header_name(struct slice name)
{
	size_t i = 0;

	while (i < name.n && name.p[i] != '\0' &&
	       (isalnum((unsigned char)name.p[i]) ||
		   strchr("!#$%&'*+-.^_`|~", name.p[i]) != NULL))
		i++;
	return i > 0 && i == name.n;
}

bool
connector_decode_signing_key(struct buf *key, const char *text)
{
	return slice_starts(slice_str(text), "whsec_") &&
	       base64_add_decoded(key, slice_str(text + strlen("whsec_"))) &&
	       key->n >= MIN_SIGNING_KEY;
}

const char *
connector_setting_name(size_t i)
{
	return i < ARRAY_SIZE(known) ? known[i].key : NULL;
}

bool
connector_type_has(enum connector_type type, const char *key)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if ((known[i].type == ANY || known[i].type == type) &&
		    strcasecmp(known[i].key, key) == 0)
			return true;
	return false;
}

static bool
add_scalar(json_t *flat, const char *key, json_t *value, char *why)
{
	if (json_is_array(value))
		return connector_refuse(
		    why, "\"%s\" must be a string, not an array.", key);
	if (setting_find(flat, key) != NULL)
		return connector_refuse(why, "\"%s\" is given twice.", key);
	if (json_object_size(flat) == MAX_KEYS)
		return connector_refuse(
		    why, "A connector can have at most %d settings.", MAX_KEYS);
	if (json_is_number(value))
		json_object_set_new(
		    flat, key, json_sprintf("%.16g", json_number_value(value)));
	else if (json_is_boolean(value))
		json_object_set_new(flat, key,
		    json_string(json_is_true(value) ? "true" : "false"));
	else if (json_is_string(value))
		json_object_set(flat, key, value);
	return true;
}

static bool
add_members(json_t *flat, const char *prefix, json_t *object, char *why)
{
	char key[MAX_KEY + 1];
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value) {
		if (snprintf(key, sizeof(key), "%s%s%s", prefix, name,
			json_is_object(value) ? ":" : "") > MAX_KEY)
			return connector_refuse(why,
			    "The name of a setting can have at most %d bytes.",
			    MAX_KEY);
		if (!(json_is_object(value) ? add_members : add_scalar)(
			flat, key, value, why))
			return false;
	}
	return true;
}

json_t *
connector_settings_flatten(json_t *given, char *why)
{
	json_t *flat = json_object();

	if (!json_is_object(given))
		connector_refuse(why,
		    "The settings are missing. Send them as in "
		    "{\"settings\": {\"instanceTypeName\": \"http-sink\", "
		    "\"url\": \"https://example.com/events\"}}.");
	else if (add_members(flat, "", given, why))
		return flat;
	json_decref(flat);
	return NULL;
}

/* A key keeps its colons where its section is also the name of a value. */
static void
add_nested(json_t *section, json_t *settings, const char *key)
{
	const char *rest = key, *colon;
	size_t n, level = 0;

	while (++level < MAX_LEVELS && (colon = strchr(rest, ':')) != NULL &&
	       json_object_getn(settings, key, (size_t)(colon - key)) == NULL) {
		n = (size_t)(colon - rest);
		if (json_object_getn(section, rest, n) == NULL)
			json_object_setn_new(section, rest, n, json_object());
		section = json_object_getn(section, rest, n);
		rest = colon + 1;
	}
	json_object_set(section, rest, json_object_get(settings, key));
}

json_t *
connector_settings_nest(json_t *settings)
{
	json_t *nested = json_object();
	void *it;

	for (it = json_object_iter(settings); it != NULL;
	     it = json_object_iter_next(settings, it))
		add_nested(nested, settings, json_object_iter_key(it));
	return nested;
}

static bool
is_among(const char *text, const char *words)
{
	struct slice rest = slice_str(words), word;

	while (rest.p != NULL) {
		word = slice_trim(slice_take(&rest, ','));
		if (word.n == strlen(text) &&
		    strncasecmp(word.p, text, word.n) == 0)
			return true;
	}
	return false;
}

static bool
check_value(json_t *settings, const struct known_setting *k, char *why)
{
	const char *text = setting_text(settings, k->key);
	int64_t n;

	if (!setting_is_given(settings, k->key))
		return !k->is_required ||
		       connector_refuse(
			   why, "The setting \"%s\" is missing.", k->key);
	if (k->words != NULL && !is_among(text, k->words))
		return connector_refuse(why,
		    "\"%s\" cannot be \"%.60s\"; Rill supports %s.", k->key,
		    text, k->words);
	if (k->max != 0 &&
	    (!json_int(slice_str(text), &n) || n < k->min || n > k->max))
		return connector_refuse(why,
		    "\"%s\" must be a whole number from %lld to %lld.", k->key,
		    (long long)k->min, (long long)k->max);
	return true;
}

/* If a misspelled filter were ignored, every event would be sent. */
static bool
check_spelling(const char *key, char *why)
{
	char typed[SPELLING_SIZE], right[SPELLING_SIZE];
	const char *meant = NULL;
	size_t i;

	spelling_fold(typed, slice_str(key));
	if (slice_starts(slice_str(typed), "filter") ||
	    slice_starts(slice_str(typed), "subscriptionfilter"))
		meant = "subscription:filter:expression";
	for (i = 0; i < ARRAY_SIZE(known); i++) {
		if (strcasecmp(key, known[i].key) == 0)
			return true;
		spelling_fold(right, slice_str(known[i].key));
		if (strcmp(typed, right) == 0 || spelling_is_typo(typed, right))
			meant = known[i].key;
	}
	return meant == NULL ||
	       connector_refuse(why,
		   "There is no setting \"%s\"; did you mean \"%s\"?", key,
		   meant);
}

static bool
check_one_line(json_t *settings, const char *key, char *why)
{
	const char *p = setting_text(settings, key);

	while (!iscntrl((unsigned char)*p))
		p++;
	return *p == '\0' ||
	       connector_refuse(why,
		   "\"%s\" must be one line, without control characters.", key);
}

static bool
check_header(json_t *settings, const char *key, char *why)
{
	const size_t n = strlen(SETTING_HEADERS);

	if (strncasecmp(key, SETTING_HEADERS, n) != 0)
		return true;
	if (!connector_is_header_name(slice_str(key + n)) ||
	    is_among(key + n, "Content-Length, Transfer-Encoding"))
		return connector_refuse(
		    why, "\"%s\" does not name a header that can be set.", key);
	return check_one_line(settings, key, why);
}

static bool
check_url(json_t *settings, char *why)
{
	const char *url = setting_text(settings, "url"),
		   *host = strstr(url, "://"), *placeholder = strchr(url, '{');
	size_t n;

	if (*url == '\0') /* it is sealed */
		return true;
	if (host == NULL ||
	    (strncasecmp(url, "http://", 7) != 0 &&
		strncasecmp(url, "https://", 8) != 0) ||
	    (n = strcspn(host + 3, "/?#")) == 0 || strchr(url, ' ') != NULL)
		return connector_refuse(why,
		    "\"url\" must start with http:// or https:// and a "
		    "host, and have no spaces.");
	if (placeholder != NULL && placeholder < host + 3 + n)
		return connector_refuse(why, "\"url\" can have placeholders "
					     "only in its path and query.");
	if (placeholder != NULL && setting_number(settings, "batchSize") > 1)
		return connector_refuse(why, "\"url\" cannot have placeholders "
					     "if \"batchSize\" is above 1.");
	return check_one_line(settings, "url", why);
}

static bool
check_signing_key(json_t *settings, const char *key, char *why)
{
	const char *text = setting_text(settings, key);
	struct buf bytes = {0};
	const bool is_valid =
	    *text == '\0' ||
	    (connector_decode_signing_key(&bytes, text) && !buf_failed(&bytes));

	buf_fini(&bytes);
	return is_valid ||
	       connector_refuse(why,
		   "\"%s\" must be whsec_ followed by at least %d bytes in "
		   "Base64, as from \"openssl rand -base64 32\".",
		   key, MIN_SIGNING_KEY);
}

static bool
check_http(json_t *s, char *why)
{
	const char *credential = setting_is(s, "authentication:method", "Basic")
				     ? "authentication:basic:username"
				     : "authentication:bearer:token";

	if (!HTTP_CLIENT_CAN_WITHDRAW)
		return connector_refuse(why,
		    "Webhooks need libcurl 7.80 or later, and Rill was built "
		    "with " LIBCURL_VERSION ". Rill's archive has a later one: "
		    "see docs/archive.md.");
	if (!setting_is(s, "authentication:method", "None") &&
	    !setting_is_given(s, credential))
		return connector_refuse(
		    why, "The setting \"%s\" is missing.", credential);
	return check_url(s, why) && check_one_line(s, credential, why) &&
	       check_signing_key(s, "signature:secret", why) &&
	       check_signing_key(s, "signature:secondSecret", why);
}

static bool
refuse_build(char *why, const char *library)
{
	return connector_refuse(why,
	    "Rill was built without %s, which this type of connector needs. "
	    "On Debian, install %s-dev, then run configure and make again. "
	    "Elsewhere use the archive: see docs/archive.md.",
	    library, library);
}

static bool
check_sql(json_t *settings, char *why)
{
	json_t *mapping;

	if (setting_is_given(settings, "authentication:clientCertificate") ||
	    setting_is_given(settings, "tls:ca"))
		return connector_refuse(why,
		    "For PostgreSQL, name the files of certificates in the "
		    "connection string, as sslrootcert, sslcert and sslkey.");
	if ((mapping = sql_mapping_read(settings, why)) == NULL)
		return false;
	json_decref(mapping);
	return HAVE_LIBPQ || refuse_build(why, "libpq");
}

static bool
check_kafka(json_t *settings, char *why)
{
	const char *regex =
	    setting_text(settings, "partitionKeyExtraction:expression");
	struct pattern *p = NULL;

	if (setting_is(settings, "partitionKeyExtraction:source", "stream") &&
	    *regex != '\0' && !pattern_new(&p, slice_str(regex), why))
		return false;
	pattern_free(&p);
	return HAVE_LIBRDKAFKA || refuse_build(why, "librdkafka");
}

static bool
check_transformer(json_t *settings, char *why)
{
	struct buf source = {0};
	const bool is_valid =
	    !setting_is(settings, "transformer:enabled", "true") ||
	    (base64_add_decoded(&source,
		 slice_str(setting_text(settings, "transformer:function"))) &&
		!buf_failed(&source) && source.n > 0 &&
		json_utf8_valid(buf_slice(&source)));

	buf_fini(&source);
	return is_valid ||
	       connector_refuse(why, "\"transformer:function\" must be "
				     "JavaScript in UTF-8, encoded in Base64.");
}

bool
connector_settings_check(json_t *settings, char *why)
{
	static bool (*const check_type[])(json_t *, char *) = {
	    check_http, check_sql, check_kafka};
	const enum connector_type type = connector_type_of(settings);
	struct connector_filter filter;
	const char *key;
	json_t *value;
	size_t i;

	if (type == CONNECTOR_OTHER)
		return connector_refuse(why,
		    "Rill has no connector of type \"%.80s\"; "
		    "\"instanceTypeName\" must be http-sink, sql-sink or "
		    "kafka-sink.",
		    setting_text(settings, "instanceTypeName"));
	json_object_foreach(settings, key, value)
		if (!check_spelling(key, why) ||
		    !check_header(settings, key, why))
			return false;
	for (i = 0; i < ARRAY_SIZE(known); i++)
		if ((known[i].type == ANY || known[i].type == type) &&
		    !check_value(settings, &known[i], why))
			return false;
	if (!connector_filter_init(&filter, settings, why))
		return false;
	connector_filter_fini(&filter);
	return check_transformer(settings, why) &&
	       check_type[type](settings, why);
}
