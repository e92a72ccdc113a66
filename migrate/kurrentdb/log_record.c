#include "config.h"

#include <endian.h>

#include "migrate/kurrentdb/log_record.h"

#define NEWEST_RECORD 1
#define KNOWN_FLAGS   0x7ffu
#define LAST_V3_TYPE  11
#define COMMIT_REST   32 /* bytes after its first number */

/* .NET counts ticks from the year 1, up to the end of 9999. */
#define TICKS_TO_1970 INT64_C(621355968000000000)
#define LAST_TICK     INT64_C(3155378975999999999)

#define MALFORMED "the record is damaged: its fields do not match its length"
#define NEWER                                                               \
	"the record is damaged, or in a format newer than KurrentDB 26's; " \
	"migrate from the running server instead"
#define LOG_V3                                                         \
	"the record is damaged, or in the experimental LogV3 format; " \
	"migrate from the running server instead"

struct fields {
	struct slice rest;
	bool is_short; /* a field went past the end */
	int version;
};

int64_t
log_record_int32(const void *p)
{
	uint32_t n;

	memcpy(&n, p, sizeof(n));
	return (int32_t)le32toh(n);
}

int64_t
log_record_int64(const void *p)
{
	uint64_t n;

	memcpy(&n, p, sizeof(n));
	return (int64_t)le64toh(n);
}

/* Past the end, the result is empty but points to enough zeros for any id. */
static struct slice
read_bytes(struct fields *f, uint64_t n)
{
	static const struct guid zeros;
	struct slice bytes = slice(f->rest.p, (size_t)n);

	if (n > f->rest.n) {
		f->is_short = true;
		return slice(zeros.b, 0);
	}
	f->rest = slice_from(f->rest, bytes.n);
	return bytes;
}

static unsigned char
read_byte(struct fields *f)
{
	return (unsigned char)read_bytes(f, 1).p[0];
}

static int64_t
read_int32(struct fields *f)
{
	return log_record_int32(read_bytes(f, sizeof(int32_t)).p);
}

static int64_t
read_int64(struct fields *f)
{
	return log_record_int64(read_bytes(f, sizeof(int64_t)).p);
}

static int64_t
read_number(struct fields *f)
{
	return f->version == 0 ? read_int32(f) : read_int64(f);
}

static struct slice
read_string(struct fields *f)
{
	unsigned int shift, byte;
	uint64_t n = 0;

	for (shift = 0; shift < 32; shift += 7) {
		byte = read_byte(f);
		n |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return read_bytes(f, n);
	}
	return read_bytes(f, UINT64_MAX);
}

/* .NET stores the first three groups of a GUID as little-endian integers. */
static void
read_guid(struct fields *f, struct guid *id)
{
	static const unsigned char order[sizeof(id->b)] = {
	    3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15};
	const char *p = read_bytes(f, sizeof(id->b)).p;
	size_t i;

	for (i = 0; i < sizeof(id->b); i++)
		id->b[i] = (unsigned char)p[order[i]];
}

static const char *
check_fields(const struct log_record *r, const struct fields *f)
{
	if (f->is_short || f->rest.n > 0)
		return MALFORMED;
	if (r->transaction > r->position)
		return "the record is damaged: its transaction starts after it";
	return NULL;
}

static const char *
decode_prepare(struct log_record *r, struct fields *f)
{
	int64_t ticks;

	r->flags = read_byte(f);
	r->flags |= (unsigned int)read_byte(f) << 8;
	if ((r->flags & ~KNOWN_FLAGS) != 0)
		return NEWER;
	r->transaction = (uint64_t)read_int64(f);
	r->index = read_int32(f);
	r->number = read_number(f);
	r->stream = read_string(f);
	if (r->stream.n == 0)
		return "the record is damaged: it names no stream";
	read_guid(f, &r->event.id);
	read_bytes(f, sizeof(struct guid));
	ticks = read_int64(f);
	if (ticks < 0 || ticks > LAST_TICK)
		return "the record is damaged: its timestamp is out of range";
	r->event.created = ticks - TICKS_TO_1970;
	r->event.type = read_string(f);
	r->event.data = read_bytes(f, (uint64_t)read_int32(f));
	r->event.metadata = read_bytes(f, (uint64_t)read_int32(f));
	if ((r->flags & PREPARE_REDACTED) != 0)
		r->event.data.n = 0;
	return check_fields(r, f);
}

static const char *
decode_commit(struct log_record *r, struct fields *f)
{
	r->transaction = (uint64_t)read_int64(f);
	r->number = read_number(f);
	read_bytes(f, COMMIT_REST);
	return check_fields(r, f);
}

/* An epoch names its leader from version 20 on. */
static bool
lacks_leader(struct slice epoch)
{
	static const char member[] = "\"leaderInstanceId\"";

	return memmem(epoch.p, epoch.n, member, sizeof(member) - 1) == NULL;
}

const char *
log_record_decode(struct log_record *r, struct slice bytes)
{
	struct fields f = {.rest = bytes};
	int type = read_byte(&f);

	f.version = read_byte(&f);
	*r = (struct log_record){
	    .version = f.version, .position = (uint64_t)read_int64(&f)};
	if (f.is_short)
		return MALFORMED;
	if (type > LOG_RECORD_SYSTEM)
		return type <= LAST_V3_TYPE ? LOG_V3 : NEWER;
	r->type = (enum log_record_type)type;
	r->is_old_epoch = type == LOG_RECORD_SYSTEM && lacks_leader(bytes);
	if (type == LOG_RECORD_SYSTEM)
		return f.version == 0 ? NULL : LOG_V3;
	if (f.version > NEWEST_RECORD)
		return NEWER;
	return type == LOG_RECORD_PREPARE ? decode_prepare(r, &f)
					  : decode_commit(r, &f);
}
