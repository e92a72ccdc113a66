#include "config.h"

#include <endian.h>
#include <nettle/base16.h>
#include <stdlib.h>

#include "connector/postgres/table.h"
#include "lib/alloc.h"
#include "lib/json/object.h"
#include "store/events/field_erasure.h"
#include "store/write/erasure.h"

#define COLUMNS                                                         \
	"position, stream, number, type, id, created, data, metadata, " \
	"raw_data, raw_metadata"
#define NCOLUMNS 10

#define EPOCH_2000_US INT64_C(946684800000000)
#define JSONB_VERSION 1
#define SEND_BYTES    65536

/* Which parts of an event go as bytes although they are JSON. */
enum { RAW_DATA = 1, RAW_METADATA = 2 };

/* SCHEMA.TABLE, or rill_ and the connector's id. */
char *
table_name(const struct run *r, bool with_schema)
{
	const char *given = setting_text(r->settings, "table"),
		   *p = *given != '\0' ? given : r->id;
	char *name = xmalloc(3 * strlen(p) + sizeof("\"rill_\""));
	char *end = mempcpy(name, "\"rill_", *given != '\0' ? 1 : 6);

	if (!with_schema && strchr(p, '.') != NULL)
		p = strrchr(p, '.') + 1;
	for (; *p != '\0'; p++)
		if (*p == '.')
			end = mempcpy(end, "\".\"", 3);
		else if (*p == '"')
			end = mempcpy(end, "\"\"", 2);
		else
			*end++ = *p == '-' && *given == '\0' ? '_' : *p;
	memcpy(end, "\"", 2);
	return name;
}

bool
table_create(struct database *db, const char *name)
{
	return database_ensure_table(db, name,
	    "position bigint PRIMARY KEY, stream text NOT NULL, number "
	    "bigint NOT NULL, type text NOT NULL, id uuid NOT NULL, "
	    "created timestamptz NOT NULL, data jsonb, metadata jsonb, "
	    "raw_data bytea, raw_metadata bytea");
}

bool
table_check(struct database *db, const char *name)
{
	return database_run(db,
	    "SELECT " COLUMNS " FROM %s LIMIT 0; LOCK %s IN ROW EXCLUSIVE MODE",
	    name, name);
}

/* These print COPY's binary format, in which nothing needs an escape. */
static void
add_length(struct buf *b, size_t n)
{
	const uint32_t length = htobe32((uint32_t)n);

	buf_add(b, &length, sizeof(length));
}

static void
add_field(struct buf *b, struct slice bytes)
{
	add_length(b, bytes.n);
	buf_add_slice(b, bytes);
}

static void
add_int64(struct buf *b, int64_t n)
{
	const uint64_t bytes = htobe64((uint64_t)n);

	add_field(b, slice(&bytes, sizeof(bytes)));
}

static void
add_content(struct buf *b, struct slice bytes, bool is_here, bool as_jsonb)
{
	if (!is_here || bytes.n == 0) {
		add_length(b, UINT32_MAX); /* NULL */
		return;
	}
	add_length(b, bytes.n + as_jsonb);
	if (as_jsonb)
		buf_add_char(b, JSONB_VERSION);
	buf_add_slice(b, bytes);
}

static void
add_row(struct buf *b, struct record *r, unsigned int raw)
{
	const struct event *ev = &r->event;
	const bool has_data =
	    (raw & RAW_DATA) == 0 && (ev->flags & EVENT_DATA_IS_JSON) != 0;
	const bool has_metadata = (raw & RAW_METADATA) == 0 &&
				  record_metadata(r).kind != JSON_KIND_NULL;

	buf_add(b, (char[]){0, NCOLUMNS}, 2);
	add_int64(b, record_position(r));
	add_field(b, database_text(r, r->stream));
	add_int64(b, ev->number);
	add_field(b, database_text(r, ev->type));
	add_field(b, slice(ev->id.b, sizeof(ev->id.b)));
	add_int64(b, ev->created / 10 - EPOCH_2000_US);
	add_content(b, ev->data, has_data, true);
	add_content(b, ev->metadata, has_metadata, true);
	add_content(b, ev->data, !has_data, false);
	add_content(b, ev->metadata, !has_metadata, false);
}

struct table_copy {
	struct database *db;
	const char *name;
	bool can_retry; /* the rows were refused, and the transaction goes on */
};

static bool
send_rows(
    struct database *db, struct record *records, size_t n, unsigned int raw)
{
	struct buf rows = {0};
	bool is_sent = true;
	size_t i;

	buf_add(&rows, "PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0", 19);
	for (i = 0; i < n && is_sent; i++) {
		add_row(&rows, &records[i], raw);
		if (i + 1 == n)
			buf_add_str(&rows, "\377\377");
		else if (rows.n < SEND_BYTES)
			continue;
		database_watch(db);
		is_sent = !buf_failed(&rows) && PQputCopyData(db->connection,
						    rows.p, (int)rows.n) == 1;
		buf_reset(&rows);
	}
	buf_fini(&rows);
	return is_sent;
}

/*
 * The classes of SQLSTATE: bad data, a violated constraint, an exceeded limit.
 */
static bool
copy_rows(
    struct table_copy *c, struct record *records, size_t n, unsigned int raw)
{
	struct database *db = c->db;
	bool is_ok;

	c->can_retry = false;
	if (!database_run(db,
		"SAVEPOINT page; COPY %s (" COLUMNS
		") FROM STDIN (FORMAT binary)",
		c->name))
		return false;
	PQputCopyEnd(db->connection, send_rows(db, records, n, raw)
					 ? NULL
					 : "the rows could not be sent");
	is_ok = database_finish(db, database_next_result(db));
	PQclear(database_next_result(db));
	c->can_retry = !is_ok && database_failed_with(db, "22 23 54") &&
		       database_run(db, "ROLLBACK TO page; RELEASE page");
	return is_ok;
}

/* It is, after a start from an earlier position. */
static bool
is_there(const struct table_copy *c, const struct record *r)
{
	char position[BUF_INT_SIZE + 1] = "", id[GUID_TEXT_LEN + 1];
	char *sql = xasprintf(
	    "SELECT FROM %s WHERE position = $1 AND id = $2", c->name);
	json_t *found;
	bool is;

	buf_print_int(position, record_position(r));
	guid_print(id, &r->event.id);
	found = database_query(c->db, sql, VALUES(position, id));
	is = json_array_size(found) > 0;
	json_decref(found);
	free(sql);
	return is;
}

static bool
copy_alone(struct table_copy *c, struct record *r)
{
	unsigned int raw = 0;

	if (is_there(c, r))
		return true;
	while (!copy_rows(c, r, 1, raw))
		if (!c->can_retry || database_failed_with(c->db, "23") ||
		    ++raw > (RAW_DATA | RAW_METADATA))
			return run_blame_event(c->db->run, r);
	return database_run(c->db, "RELEASE page");
}

static size_t
copy_events(struct table_copy *c, struct record *records, size_t n)
{
	size_t i = 0;

	if (n == 0 || copy_rows(c, records, n, 0))
		return n;
	if (!c->can_retry)
		return 0;
	while (i < n && copy_alone(c, &records[i]))
		i++;
	return i;
}

/*
 * Run a statement that ends with WHERE on the rows of a subject, and return as
 * database_query().  The table has no index for events that were scavenged
 * first.  It frees the head.
 */
static json_t *
query_rows(const struct table_copy *c, struct record *erased, char *head)
{
	char *sql =
	    erased->is_gone
		? xasprintf("%s stream = $1 AND number BETWEEN %lld AND %lld",
		      head, (long long)erased->event.number,
		      (long long)erased->last_number)
		: xasprintf("%s position = %lld", head,
		      (long long)record_position(erased));
	json_t *rows = database_query(c->db, sql,
	    VALUES(erased->is_gone ? database_text(erased, erased->stream).p
				   : NULL));

	free(head);
	free(sql);
	return rows;
}

static struct slice
decode_column(struct record *r, const json_t *row, const char *column)
{
	const struct slice hex = slice_str(object_text(row, column));
	uint8_t *bytes = record_allocate(r, hex.n / 2 + 1);
	struct base16_decode_ctx decoder;
	size_t n = 0;

	base16_decode_init(&decoder);
	base16_decode_update(&decoder, &n, bytes, hex.n, hex.p);
	return slice(bytes, n);
}

static const char *
encode_part(struct record *r, struct slice part)
{
	char *hex = record_allocate(r, 2 * part.n + 1);

	base16_encode_update(hex, part.n, (const uint8_t *)part.p);
	hex[2 * part.n] = '\0';
	return hex;
}

/* Either part is in one of two columns, and travels in hexadecimal. */
#define GET_PART(name)                                   \
	"encode(coalesce(raw_" name ", convert_to(" name \
	"::text, 'UTF8')), 'hex') AS " name
#define SET_PART(name, hex)                                                    \
	name " = CASE WHEN " name " IS NOT NULL THEN convert_from(decode(" hex \
	     ", 'hex'), 'UTF8')::jsonb END, "                                  \
	     "raw_" name " = CASE WHEN raw_" name                              \
	     " IS NOT NULL THEN decode(" hex ", 'hex') END"

static bool
erase_in_row(const struct table_copy *c, struct slice fields, const json_t *row)
{
	struct record r = {.event.type = slice_str(object_text(row, "type"))};
	char *sql =
	    xasprintf("UPDATE %s SET " SET_PART("data", "$2") ", " SET_PART(
			  "metadata", "$3") " WHERE position = $1",
		c->name);
	struct field_erasure x = {0};
	enum err e;
	bool is_ok = true;

	r.event.data = decode_column(&r, row, "data");
	r.event.metadata = decode_column(&r, row, "metadata");
	if ((e = field_erasure_apply(&x, fields, &r.event)) != ERR_OK)
		is_ok = connector_refuse(c->db->run->why,
		    "Its fields cannot be erased: %s.", err_text(e));
	else if (x.has_changed)
		is_ok = database_drop_rows(database_query(c->db, sql,
		    VALUES(object_text(row, "position"),
			encode_part(&r, r.event.data),
			encode_part(&r, r.event.metadata))));
	field_erasure_fini(&x);
	record_fini(&r);
	free(sql);
	return is_ok;
}

static bool
erase_fields(const struct table_copy *c, struct record *erased)
{
	json_t *rows = query_rows(c, erased,
	    xasprintf("SELECT position, type, " GET_PART("data") ", " GET_PART(
			  "metadata") " FROM %s WHERE",
		c->name));
	bool is_ok = rows != NULL;
	size_t i;

	for (i = 0; is_ok && i < json_array_size(rows); i++)
		is_ok =
		    erase_in_row(c, erased->fields, json_array_get(rows, i));
	json_decref(rows);
	return is_ok;
}

/*
 * A transformation may have put the fields anywhere, so then all goes.  One
 * that is turned off may have written the row.
 */
static bool
erase_rows(const struct table_copy *c, struct record *erased)
{
	if (erased->fields.n > 0 &&
	    *setting_text(c->db->run->settings, "transformer:function") == '\0')
		return erase_fields(c, erased);
	return database_drop_rows(query_rows(c, erased,
	    xasprintf("UPDATE %s SET data = NULL, metadata = '" ERASURE_METADATA
		      "', raw_data = NULL, raw_metadata = NULL WHERE",
		c->name)));
}

static bool
apply_erasure(const struct table_copy *c, const struct record *notice)
{
	size_t i;

	for (i = 0; i < notice->nsubjects; i++)
		if (!erase_rows(c, &notice->subjects[i]))
			return run_blame_event(c->db->run, notice);
	return true;
}

size_t
table_write(
    struct database *db, const char *name, struct record *records, size_t n)
{
	struct table_copy c = {.db = db, .name = name};
	size_t done = 0, end;

	for (;; done++) {
		for (end = done; end < n && !records[end].is_notice;)
			end++;
		done += copy_events(&c, records + done, end - done);
		if (done < end || done == n ||
		    !apply_erasure(&c, &records[done]))
			return done;
	}
}
