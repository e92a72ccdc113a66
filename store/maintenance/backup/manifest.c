#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <nettle/base16.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/data_files.h"
#include "store/bdb/segments/segment_file.h"
#include "store/maintenance/backup/manifest.h"

#define FORMAT 1

/* Enough for 300,000 segments. */
#define MAX_MANIFEST_BYTES ((uint64_t)64 << 20)

/* The member with the checksum of all other members. */
#define OWN_SUM "sha256OfThis"

void
manifest_fini(struct manifest *m)
{
	json_decref(m->sums);
	json_decref(m->move);
	json_decref(m->tables);
	json_decref(m->segments);
	json_decref(m->damaged);
	m->sums = m->move = m->tables = m->segments = m->damaged = NULL;
}

uint64_t
manifest_length(const json_t *files, const char *file)
{
	return (uint64_t)json_integer_value(json_object_get(files, file));
}

void
manifest_set_length(json_t **files, const char *file, uint64_t n)
{
	if (*files == NULL)
		*files = json_object();
	json_object_set_new(*files, file, json_integer((json_int_t)n));
}

uint64_t
manifest_total(json_t *files)
{
	const char *name;
	uint64_t all = 0;
	json_t *n;

	json_object_foreach(files, name, n)
		all += (uint64_t)json_integer_value(n);
	return all;
}

bool
manifest_is_layout_2(const struct manifest *m)
{
	return manifest_length(m->tables, DATA_EVENTS) > 0;
}

static void
print_sum(char text[MANIFEST_SUM_SIZE], struct sha256_ctx *sum)
{
	unsigned char bytes[SHA256_DIGEST_SIZE];

	sha256_digest(sum, sizeof(bytes), bytes);
	base16_encode_update(text, sizeof(bytes), bytes);
	text[MANIFEST_SUM_SIZE - 1] = '\0';
}

void
manifest_set_sum(struct manifest *m, const char *file, struct sha256_ctx *sum)
{
	char text[MANIFEST_SUM_SIZE];

	print_sum(text, sum);
	if (m->sums == NULL)
		m->sums = json_object();
	json_object_set_new(m->sums, file, json_string(text));
}

void
manifest_copy_sum(
    struct manifest *m, const struct manifest *from, const char *file)
{
	json_t *sum = json_object_get(from->sums, file);

	if (sum == NULL)
		return;
	if (m->sums == NULL)
		m->sums = json_object();
	json_object_set(m->sums, file, sum);
}

bool
manifest_has_sum(
    const struct manifest *m, const char *file, struct sha256_ctx *sum)
{
	const char *known = json_string_value(json_object_get(m->sums, file));
	char text[MANIFEST_SUM_SIZE];

	print_sum(text, sum);
	return known == NULL || strcmp(known, text) == 0;
}

/* Make the checksum of all members.  Blanks and their order do not matter. */
static void
sum_members(char text[MANIFEST_SUM_SIZE], const json_t *o)
{
	char *dump = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);
	struct sha256_ctx sum;

	sha256_init(&sum);
	sha256_update(&sum, strlen(dump), (const uint8_t *)dump);
	print_sum(text, &sum);
	free(dump);
}

static json_t *
print_stamp(const struct event_stamp *s)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &s->id);
	return json_pack("{s:I, s:I, s:s, s:I, s:I}", "end", (json_int_t)s->end,
	    "created", (json_int_t)s->created, "id", id, "stream",
	    (json_int_t)s->stream_id, "streamCrc", (json_int_t)s->stream_crc);
}

int
manifest_write(const struct manifest *m, const char *dir)
{
	char full_at[CLOCK_TEXT_SIZE], at[CLOCK_TEXT_SIZE];
	char sum[MANIFEST_SUM_SIZE];
	json_t *o;
	char *text, *line;
	int r;

	clock_print_whole(full_at, m->full_at);
	clock_print_whole(at, m->at);
	o = json_pack("{s:i, s:s, s:s, s:s, s:s, s:i, s:O, s:O*, s:I, s:I, "
		      "s:I, s:O?, s:O*}",
	    "format", FORMAT, "rill", PACKAGE_VERSION, "store", m->id, "fullAt",
	    full_at, "at", at, "folder", (int)m->folder, "tables", m->tables,
	    "segments", m->segments, "firstLog", (json_int_t)m->first_log,
	    "lastLog", (json_int_t)m->last_log, "lastLogBytes",
	    (json_int_t)m->last_bytes, "sha256", m->sums, "move", m->move);
	if (m->cluster != 0)
		json_object_update_new(o,
		    json_pack("{s:I, s:I}", "cluster", (json_int_t)m->cluster,
			"applied", (json_int_t)m->applied));
	if (m->last.end != 0)
		json_object_set_new(o, "lastEvent", print_stamp(&m->last));
	if (m->damaged != NULL)
		json_object_set(o, "damaged", m->damaged);
	sum_members(sum, o);
	json_object_set_new(o, OWN_SUM, json_string(sum));
	text = json_dumps(o, JSON_INDENT(2));
	json_decref(o);
	if (text == NULL)
		return ENOMEM;
	line = xasprintf("%s\n", text);
	r = files_write(dir, MANIFEST_FILE, line);
	free(line);
	free(text);
	return r;
}

static bool
read_number(const json_t *o, const char *name, uint64_t least, uint64_t *out)
{
	const json_t *n = json_object_get(o, name);

	if (!json_is_integer(n) || json_integer_value(n) < 0)
		return false;
	*out = (uint64_t)json_integer_value(n);
	return *out >= least;
}

static bool
read_stamp(struct event_stamp *s, const json_t *o)
{
	const char *id = json_string_value(json_object_get(o, "id"));

	s->created = json_integer_value(json_object_get(o, "created"));
	return id != NULL && guid_parse(&s->id, slice_str(id)) &&
	       read_number(o, "end", 1, &s->end) &&
	       read_number(o, "stream", 0, &s->stream_id) &&
	       read_number(o, "streamCrc", 0, &s->stream_crc);
}

static bool
read_time(const json_t *o, const char *name, int64_t *out)
{
	const char *text = json_string_value(json_object_get(o, name));

	return text != NULL && clock_parse_whole(out, slice_str(text));
}

/* Whether each member has a name that fits, and a length.  There may be none.
 */
static bool
is_file_list(json_t *files, files_filter_f *fits)
{
	const char *name;
	json_t *n;

	json_object_foreach(files, name, n)
		if (!fits(name) || json_integer_value(n) <= 0)
			return false;
	return files == NULL || json_is_object(files);
}

static bool
read_files(struct manifest *m, const json_t *o)
{
	uint64_t folder, first, last;

	if (!read_number(o, "folder", 1, &folder) ||
	    !read_number(o, "firstLog", 1, &first) ||
	    !read_number(o, "lastLog", first, &last) || last > UINT32_MAX ||
	    folder > INT32_MAX ||
	    !read_number(o, "lastLogBytes", 1, &m->last_bytes))
		return false;
	if (!read_number(o, "cluster", 1, &m->cluster) ||
	    !read_number(o, "applied", 1, &m->applied))
		m->cluster = m->applied = 0;
	if (!read_stamp(&m->last, json_object_get(o, "lastEvent")))
		m->last = (struct event_stamp){0};
	m->folder = (unsigned int)folder;
	m->first_log = (uint32_t)first;
	m->last_log = (uint32_t)last;
	return true;
}

static bool
is_itself(json_t *o)
{
	json_t *own = json_object_get(o, OWN_SUM);
	char sum[MANIFEST_SUM_SIZE];
	bool is;

	if (own == NULL)
		return json_object_get(o, "sha256") == NULL;
	json_incref(own);
	json_object_del(o, OWN_SUM);
	sum_members(sum, o);
	is = json_is_string(own) && strcmp(json_string_value(own), sum) == 0;
	json_decref(own);
	return is;
}

static enum err
refuse_manifest(char why[MANIFEST_WHY_SIZE], const char *sentence)
{
	snprintf(why, MANIFEST_WHY_SIZE, MANIFEST_FILE " %s", sentence);
	return ERR_CORRUPT;
}

static enum err
read_all(struct manifest *m, json_t *o, char why[MANIFEST_WHY_SIZE])
{
	const char *id = json_string_value(json_object_get(o, "store"));
	json_t *tables = json_object_get(o, "tables");
	json_t *segments = json_object_get(o, "segments");
	json_t *sums = json_object_get(o, "sha256");
	uint64_t format;

	if (!is_itself(o))
		return refuse_manifest(why, "is damaged or was modified: its "
					    "sha256OfThis does not match.");
	if (!read_number(o, "format", 0, &format))
		return refuse_manifest(
		    why, "is damaged: its format is missing.");
	if (format != FORMAT)
		return refuse_manifest(
		    why, "was written by another version of Rill.");
	if (!is_file_list(tables, data_files_is_table))
		return refuse_manifest(why,
		    "lists a table that this version of Rill does not have: "
		    "use the version that made the backup, or a later one.");
	if (json_object_size(tables) == 0 ||
	    !is_file_list(segments, segment_file_is_named) || id == NULL ||
	    strlen(id) != ENV_ID_SIZE - 1 ||
	    !read_time(o, "fullAt", &m->full_at) ||
	    !read_time(o, "at", &m->at) || !read_files(m, o))
		return refuse_manifest(
		    why, "is damaged: a member is missing or invalid.");
	memcpy(m->id, id, ENV_ID_SIZE);
	m->tables = json_incref(tables);
	m->segments = json_incref(segments);
	if (json_is_object(sums))
		m->sums = json_incref(sums);
	m->damaged = json_incref(json_object_get(o, "damaged"));
	m->move = json_incref(json_object_get(o, "move"));
	return ERR_OK;
}

enum err
manifest_read(struct manifest *m, const char *dir, char why[MANIFEST_WHY_SIZE])
{
	char *path = xasprintf("%s/" MANIFEST_FILE, dir);
	enum err e = ERR_OK;
	json_error_t fault;
	json_t *o = NULL;
	uint64_t n;

	*m = (struct manifest){.folder = 0};
	if (files_size(path, &n) == 0 && n > MAX_MANIFEST_BYTES) {
		e = refuse_manifest(
		    why, "is damaged: it is larger than 64 MiB.");
	} else if ((o = json_load_file(path, JSON_REJECT_DUPLICATES, &fault)) ==
		       NULL &&
		   json_error_code(&fault) == json_error_cannot_open_file) {
		e = errno == ENOENT ? ERR_NO_EVENT : ERR_IO;
		snprintf(why, MANIFEST_WHY_SIZE,
		    MANIFEST_FILE " cannot be read: %s.", strerror(errno));
	} else if (o == NULL) {
		e = ERR_CORRUPT;
		snprintf(why, MANIFEST_WHY_SIZE,
		    MANIFEST_FILE " is damaged: %s.", fault.text);
	}
	if (e == ERR_OK)
		e = read_all(m, o, why);
	json_decref(o);
	free(path);
	return e;
}

char *
manifest_folder(const struct manifest *m, const char *dir)
{
	return xasprintf("%s/" MANIFEST_FOLDER "%u", dir, m->folder);
}
