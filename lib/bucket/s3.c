/*
 * The calls are GetObject, PutObject, ListObjectsV2, ListObjectVersions and
 * DeleteObjects.  There is no multipart upload, whose parts could outlive a
 * purge, so an object has at most 5 GB.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/bucket/driver.h"
#include "lib/bucket/s3_client.h"

/* The etag loses its quotes, which older versions of Ceph do not match. */
static enum err
get_object(struct bucket *b, const char *key, struct buf *out, char *etag)
{
	const struct s3_client *c = b->state;
	const enum err e = s3_client_send(b,
	    &(struct s3_request){.method = "GET", .key = key, .response = out});
	struct slice text;

	if (e != ERR_OK || etag == NULL)
		return e;
	text = s3_client_etag(c);
	snprintf(etag, BUCKET_ETAG_SIZE, "%.*s", (int)text.n, text.p);
	return ERR_OK;
}

/* Whether a partial response has the range, or all that the object has of it.
 */
static bool
is_asked_range(const struct s3_client *c, uint64_t offset, size_t length)
{
	const uint64_t end = offset + c->response.n;
	struct slice size =
	    slice_str(http_call_header(&c->session, "Content-Range"));
	char expected[64];

	if (size.n == 0) /* the server does not say which it is */
		return c->response.n <= length;
	snprintf(expected, sizeof(expected), "bytes %llu-%llu",
	    (unsigned long long)offset, (unsigned long long)end - 1);
	if (!slice_is(slice_take(&size, '/'), expected))
		return false;
	snprintf(expected, sizeof(expected), "%llu", (unsigned long long)end);
	return c->response.n == length ||
	       (c->response.n < length && slice_is(size, expected));
}

static enum err
get_object_range(struct bucket *b, const char *key, uint64_t offset,
    size_t length, struct buf *out)
{
	const struct s3_client *c = b->state;
	char range[64];
	struct s3_request r = {.method = "GET", .key = key, .range = range};
	struct slice bytes;
	enum err e;

	snprintf(range, sizeof(range), "bytes=%llu-%llu",
	    (unsigned long long)offset,
	    (unsigned long long)(offset + length - 1));
	if ((e = s3_client_send(b, &r)) != ERR_OK)
		return e == ERR_PAST_END ? ERR_OK : e;
	bytes = buf_slice(&c->response);
	if (r.status != 206)
		bytes = slice_from(bytes, MIN(offset, bytes.n));
	else if (!is_asked_range(c, offset, length))
		return bucket_fail(b, ERR_IO,
		    "The server sent another part of %s than %s.", key, range);
	buf_add(out, bytes.p, MIN(length, bytes.n));
	return ERR_OK;
}

/* For a response that proves nothing: a proxy's, or an unusual server's. */
static enum err
confirm_put(struct bucket *b, const struct s3_request *put)
{
	struct buf stored = {.limit = put->body.n + BUCKET_MAX_RANGE};
	enum err e = get_object(b, put->key, &stored, NULL);

	if (e == ERR_NO_EVENT || buf_failed(&stored) ||
	    (e == ERR_OK && !slice_eq(buf_slice(&stored), put->body)))
		e = bucket_fail(b, ERR_BUSY,
		    "The server answered %ld, but has not stored %s; the "
		    "response may be a proxy's.",
		    put->status, put->key);
	buf_fini(&stored);
	return e;
}

static enum err
put_object(struct bucket *b, const char *key, struct slice bytes,
    const char *condition)
{
	struct s3_request r = {
	    .method = "PUT", .key = key, .body = bytes, .condition = condition};
	const enum err e = s3_client_send(b, &r);

	if (e == ERR_OK && !r.is_proven)
		return confirm_put(b, &r);
	return e == ERR_NO_EVENT ? ERR_TAKEN : e; /* If-Match, and it is gone */
}

static void
add_parameter(struct buf *query, const char *name, const char *value)
{
	if (value[0] == '\0')
		return;
	buf_printf(query, "%s%s=", query->n > 0 ? "&" : "", name);
	http_call_escape(query, value, "");
}

/* Empty: the page has none. */
static const char *
last_key(const xmlNode *page)
{
	const xmlNode *node, *last = NULL;

	for (node = xml_child(page, "Contents"); node != NULL;
	     node = node->next)
		if (xml_is(node, "Contents"))
			last = node;
	return xml_child_text(last, "Key");
}

/* For the page after this one, or the first.  An empty one has a token. */
static void
print_query(struct buf *query, const char *prefix, enum bucket_scope scope,
    const xmlNode *page)
{
	const char *after = last_key(page);

	buf_reset(query);
	if (scope == BUCKET_VERSIONS) {
		add_parameter(
		    query, "key-marker", xml_child_text(page, "NextKeyMarker"));
		add_parameter(query, "prefix", prefix);
		add_parameter(query, "version-id-marker",
		    xml_child_text(page, "NextVersionIdMarker"));
		buf_add_str(query, "&versions=");
		return;
	}
	if (after[0] == '\0')
		add_parameter(query, "continuation-token",
		    xml_child_text(page, "NextContinuationToken"));
	add_parameter(query, "list-type", "2");
	add_parameter(query, "max-keys", scope == BUCKET_FIRST ? "10" : "");
	add_parameter(query, "prefix", prefix);
	add_parameter(query, "start-after", after);
}

/* Returns whether another page is needed, as it may be after an empty one. */
static bool
read_page(struct bucket_listing *l, const char *prefix, const xmlNode *page)
{
	const char *key, *version;
	const xmlNode *node;

	for (node = page->children; node != NULL; node = node->next) {
		if (!xml_is(node, "Contents") && !xml_is(node, "Version") &&
		    !xml_is(node, "DeleteMarker"))
			continue;
		key = xml_child_text(node, "Key");
		version = xml_child_text(node, "VersionId");
		if (slice_starts(slice_str(key), prefix))
			bucket_listing_add(l,
			    key + strlen(prefix) - strlen(l->prefix),
			    version[0] == '\0' ? NULL : version);
	}
	return strcmp(xml_child_text(page, "IsTruncated"), "true") == 0 &&
	       (l->scope != BUCKET_FIRST || l->entries.n == 0);
}

static enum err
list_pages(struct bucket *b, struct bucket_listing *l, enum bucket_scope scope)
{
	const struct s3_client *c = b->state;
	char *prefix = xasprintf("%s%s", c->prefix, l->prefix);
	struct s3_request r = {.method = "GET",
	    .root = scope == BUCKET_VERSIONS ? "ListVersionsResult"
					     : "ListBucketResult"};
	struct buf query = {0}, next = {0};
	bool has_more = true;
	enum err e = ERR_OK;

	print_query(&next, prefix, scope, NULL);
	while (e == ERR_OK && has_more) {
		buf_reset(&query);
		buf_add_slice(&query, buf_slice(&next));
		buf_fail_with(&query, &next);
		r.query = buf_slice(&query);
		if ((e = buf_error(&query)) != ERR_OK ||
		    (e = s3_client_send(b, &r)) != ERR_OK)
			break;
		has_more =
		    read_page(l, prefix, xmlDocGetRootElement(r.document));
		print_query(
		    &next, prefix, scope, xmlDocGetRootElement(r.document));
		xmlFreeDoc(r.document);
		if (has_more && slice_eq(buf_slice(&next), r.query))
			e = bucket_fail(b, ERR_IO,
			    "The server's listing of %s does not advance.",
			    prefix);
	}
	buf_fini(&query);
	buf_fini(&next);
	free(prefix);
	return e;
}

/* A server that cannot list versions keeps none. */
static enum err
list_objects(struct bucket *b, struct bucket_listing *l)
{
	const enum err e = list_pages(b, l, l->scope);

	return e == ERR_UNSUPPORTED && l->scope == BUCKET_VERSIONS
		   ? list_pages(b, l, BUCKET_CURRENT)
		   : e;
}

static void
add_xml_text(struct buf *xml, const char *text)
{
	for (; *text != '\0'; text++)
		if (strchr("<>&", *text) != NULL)
			buf_printf(xml, "&#%d;", *text);
		else
			buf_add_char(xml, *text);
}

static void
print_entry(
    struct buf *xml, const char *prefix, const struct bucket_entry *entry)
{
	buf_add_str(xml, "<Object><Key>");
	add_xml_text(xml, prefix);
	add_xml_text(xml, entry->key);
	buf_add_str(xml, "</Key>");
	if (entry->version != NULL) {
		buf_add_str(xml, "<VersionId>");
		add_xml_text(xml, entry->version);
		buf_add_str(xml, "</VersionId>");
	}
	buf_add_str(xml, "</Object>");
}

/* The status is 200 even if no object could be deleted. */
static enum err
check_deleted(struct bucket *b, const xmlNode *result)
{
	const xmlNode *node;

	for (node = result->children; node != NULL; node = node->next)
		if (xml_is(node, "Error") &&
		    !slice_starts(
			slice_str(xml_child_text(node, "Code")), "NoSuch"))
			return bucket_fail(b, ERR_DENIED,
			    "The bucket refuses to delete %s: %s: %s",
			    xml_child_text(node, "Key"),
			    xml_child_text(node, "Code"),
			    xml_child_text(node, "Message"));
	return ERR_OK;
}

static enum err
delete_objects(struct bucket *b, const struct bucket_entry *entries, size_t n)
{
	const struct s3_client *c = b->state;
	struct s3_request r = {.method = "POST",
	    .query = slice_str("delete="),
	    .root = "DeleteResult"};
	struct buf xml = {0};
	enum err e;
	size_t i;

	buf_add_str(&xml, "<Delete><Quiet>true</Quiet>");
	for (i = 0; i < n; i++)
		print_entry(&xml, c->prefix, &entries[i]);
	buf_add_str(&xml, "</Delete>");
	r.body = buf_slice(&xml);
	if ((e = buf_error(&xml)) == ERR_OK &&
	    (e = s3_client_send(b, &r)) == ERR_OK)
		e = check_deleted(b, xmlDocGetRootElement(r.document));
	xmlFreeDoc(r.document);
	buf_fini(&xml);
	return e;
}

const struct bucket_driver bucket_s3_driver = {s3_client_open, s3_client_close,
    get_object, get_object_range, put_object, list_objects, delete_objects};
