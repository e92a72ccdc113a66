#include "config.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>
#include <zlib.h>

#include "cluster-agent/raft/log_record.h"
#include "lib/be.h"

#define SECTOR         ((size_t)512)
#define MARK           0xb7
#define CRC_POLYNOMIAL 0xedb88320U /* zlib's */

#define AT_HEAD_CHECKSUM 1
#define AT_OFFSET        5
#define AT_LENGTH        9
#define AT_INDEX         13
#define AT_TERM          21
#define AT_DIGEST        29
#define AT_FLUSHED       37
#define AT_COMMIT        45
#define AT_TYPE          53
#define AT_ZERO_SECTORS  54
#define AT_DATA_CHECKSUM 58
#define AT_SECOND_MARK   62
#define HEAD_SIZE        63

#define LEGACY_AT_LENGTH 4
#define LEGACY_AT_INDEX  8
#define LEGACY_AT_TERM   16
#define LEGACY_AT_TYPE   24
#define LEGACY_HEAD_SIZE 25

static_assert(LOG_RECORD_OVERHEAD == HEAD_SIZE + 1, "a head and a mark");

/* What a bad record looks like by itself. */
struct defect {
	enum { DEFECT_NO_RECORD, DEFECT_TORN, DEFECT_DAMAGED } kind;
	size_t size; /* of a record within which the damage ends; else 0 */
};

static uint32_t
checksum(const void *p, size_t n)
{
	return (uint32_t)crc32_z(0, p, n);
}

static bool
is_zero(const char *p, size_t n)
{
	return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Among the whole sectors of data that is at this offset of its file. */
static uint32_t
count_zero_sectors(struct slice data, size_t offset)
{
	uint32_t count = 0;
	size_t at;

	for (at = roundup(offset, SECTOR) - offset; at + SECTOR <= data.n;
	     at += SECTOR)
		count += is_zero(data.p + at, SECTOR);
	return count;
}

void
log_record_encode(struct log_record *r, struct buf *b)
{
	const struct slice data = r->entry.data;
	unsigned char head[HEAD_SIZE] = {MARK, [AT_SECOND_MARK] = MARK};

	assert(r->flushed < r->index && r->commit <= r->index);
	be_put32(head + AT_OFFSET, (uint32_t)r->offset);
	be_put32(head + AT_LENGTH, (uint32_t)data.n);
	be_put64(head + AT_INDEX, r->index);
	be_put64(head + AT_TERM, r->entry.term);
	be_put64(head + AT_DIGEST, r->entry.digest);
	be_put64(head + AT_FLUSHED, r->flushed);
	be_put64(head + AT_COMMIT, r->commit);
	head[AT_TYPE] = (unsigned char)r->entry.type;
	be_put32(head + AT_ZERO_SECTORS,
	    count_zero_sectors(data, r->offset + HEAD_SIZE));
	be_put32(head + AT_DATA_CHECKSUM, checksum(data.p, data.n));
	be_put32(head + AT_HEAD_CHECKSUM,
	    checksum(head + AT_OFFSET, HEAD_SIZE - AT_OFFSET));
	buf_add(b, head, sizeof(head));
	buf_add_slice(b, data);
	buf_add_char(b, (char)MARK);
	r->size = LOG_RECORD_OVERHEAD + data.n;
}

static bool
is_head(const unsigned char *p, size_t n)
{
	return n >= HEAD_SIZE && p[0] == MARK && p[AT_SECOND_MARK] == MARK &&
	       be_get32(p + AT_HEAD_CHECKSUM) ==
		   checksum(p + AT_OFFSET, HEAD_SIZE - AT_OFFSET);
}

/* The offset keeps a copy of a record, as in an event, from counting. */
static bool
is_head_of(const unsigned char *p, size_t n, uint64_t index, size_t offset)
{
	return is_head(p, n) && be_get64(p + AT_INDEX) == index &&
	       be_get32(p + AT_OFFSET) == offset;
}

/* Whether the record that a head begins is within n bytes. */
static bool
fits(const unsigned char *head, size_t n)
{
	return be_get32(head + AT_LENGTH) < n - HEAD_SIZE;
}

static bool
decode_legacy(struct log_record *r, const unsigned char *p, size_t n)
{
	size_t length;

	if (n < LEGACY_HEAD_SIZE || be_get64(p + LEGACY_AT_INDEX) != r->index ||
	    (length = be_get32(p + LEGACY_AT_LENGTH)) > n - LEGACY_HEAD_SIZE)
		return false;
	r->entry = (struct log_entry){.term = be_get64(p + LEGACY_AT_TERM),
	    .type = p[LEGACY_AT_TYPE],
	    .data = slice((const char *)p + LEGACY_HEAD_SIZE, length)};
	r->flushed = r->commit = 0;
	r->size = LEGACY_HEAD_SIZE + length;
	return be_get32(p) ==
	       checksum(p + LEGACY_AT_LENGTH, r->size - LEGACY_AT_LENGTH);
}

bool
log_record_decode(struct log_record *r, struct slice bytes)
{
	const unsigned char *p = (const unsigned char *)bytes.p;

	if (!is_head_of(p, bytes.n, r->index, r->offset))
		return decode_legacy(r, p, bytes.n);
	if (!fits(p, bytes.n))
		return false;
	r->entry = (struct log_entry){.term = be_get64(p + AT_TERM),
	    .type = p[AT_TYPE],
	    .data = slice(bytes.p + HEAD_SIZE, be_get32(p + AT_LENGTH)),
	    .digest = be_get64(p + AT_DIGEST)};
	r->flushed = be_get64(p + AT_FLUSHED);
	r->commit = be_get64(p + AT_COMMIT);
	r->size = LOG_RECORD_OVERHEAD + r->entry.data.n;
	return p[r->size - 1] == MARK &&
	       be_get32(p + AT_DATA_CHECKSUM) ==
		   checksum(r->entry.data.p, r->entry.data.n);
}

/* Examining a bad record. */

static const unsigned char *
next_bytes(const struct log_scan *s)
{
	return (const unsigned char *)s->file.p + s->offset;
}

static size_t
bytes_left(const struct log_scan *s)
{
	return s->file.n - s->offset;
}

/* Whether there is nothing from this byte of the record to its sector's end. */
static bool
is_unwritten(const struct log_scan *s, size_t byte)
{
	const size_t at = s->offset + byte;

	return at >= s->file.n ||
	       is_zero(
		   s->file.p + at, MIN(SECTOR - at % SECTOR, s->file.n - at));
}

/*
 * Whether one flipped bit in n bytes changes their checksum by this XOR.  A CRC
 * is linear, so the change depends only on the bit's distance from the end.
 */
static bool
is_one_bit_error(uint32_t difference, size_t n)
{
	uint32_t change = 1;
	uint64_t bits;

	for (bits = (uint64_t)n * NBBY; bits > 0; bits--) {
		change =
		    (change >> 1) ^ ((change & 1) != 0 ? CRC_POLYNOMIAL : 0);
		if (change == difference)
			return true;
	}
	return false;
}

static void
flip_bit(unsigned char *p, size_t bit)
{
	p[bit / NBBY] ^= (unsigned char)(1U << bit % NBBY);
}

/* Of a record whose head is whole. */
static struct defect
examine_data(const struct log_scan *s)
{
	const unsigned char *p = next_bytes(s);
	const struct slice data =
	    slice((const char *)p + HEAD_SIZE, be_get32(p + AT_LENGTH));
	const size_t size = LOG_RECORD_OVERHEAD + data.n;
	uint32_t difference;

	if (!fits(p, bytes_left(s)) || is_unwritten(s, size - 1))
		return (struct defect){DEFECT_TORN, 0};
	difference = checksum(data.p, data.n) ^ be_get32(p + AT_DATA_CHECKSUM);
	if (count_zero_sectors(data, s->offset + HEAD_SIZE) >
		be_get32(p + AT_ZERO_SECTORS) &&
	    !is_one_bit_error(difference, data.n))
		return (struct defect){DEFECT_TORN, 0};
	return (struct defect){
	    DEFECT_DAMAGED, powerof2(p[size - 1] ^ MARK) ? size : 0};
}

/* The record's size, if one bit of its head has flipped; else 0. */
static size_t
size_despite_flip(const struct log_scan *s)
{
	unsigned char head[HEAD_SIZE];
	size_t bit;

	for (bit = 0; bit < sizeof(head) * NBBY; bit++) {
		memcpy(head, next_bytes(s), sizeof(head));
		flip_bit(head, bit);
		if (is_head_of(head, sizeof(head), s->index, s->offset) &&
		    fits(head, bytes_left(s)))
			return LOG_RECORD_OVERHEAD +
			       (size_t)be_get32(head + AT_LENGTH);
	}
	return 0;
}

static struct defect
examine_head(const struct log_scan *s)
{
	const unsigned char *p = next_bytes(s);

	if (is_unwritten(s, 0) || is_unwritten(s, AT_SECOND_MARK))
		return (struct defect){DEFECT_TORN, 0};
	if (be_get64(p + AT_INDEX) == s->index ||
	    (p[0] == MARK && p[AT_SECOND_MARK] == MARK &&
		!is_head(p, HEAD_SIZE)))
		return (struct defect){DEFECT_DAMAGED, size_despite_flip(s)};
	return (struct defect){DEFECT_NO_RECORD, 0};
}

/* The same for a legacy record's length and index, which locate it. */
static size_t
legacy_size_despite_flip(const struct log_scan *s)
{
	const unsigned char *p = next_bytes(s);
	unsigned char head[LEGACY_HEAD_SIZE];
	size_t bit, length;
	uint32_t sum;

	for (bit = LEGACY_AT_LENGTH * NBBY; bit < LEGACY_AT_TERM * NBBY;
	     bit++) {
		memcpy(head, p, sizeof(head));
		flip_bit(head, bit);
		length = be_get32(head + LEGACY_AT_LENGTH);
		if (be_get64(head + LEGACY_AT_INDEX) != s->index ||
		    length > bytes_left(s) - sizeof(head))
			continue;
		sum = checksum(
		    head + LEGACY_AT_LENGTH, sizeof(head) - LEGACY_AT_LENGTH);
		if (crc32_z(sum, p + sizeof(head), length) == be_get32(p))
			return sizeof(head) + length;
	}
	return 0;
}

static struct defect
examine_legacy(const struct log_scan *s)
{
	const unsigned char *p = next_bytes(s);
	size_t size = legacy_size_despite_flip(s);
	uint32_t difference;

	if (size > 0)
		return (struct defect){DEFECT_DAMAGED, size};
	if (be_get64(p + LEGACY_AT_INDEX) != s->index)
		return examine_head(s);
	/* It is cut short, unless records follow. */
	if (be_get32(p + LEGACY_AT_LENGTH) > bytes_left(s) - LEGACY_HEAD_SIZE)
		return (struct defect){DEFECT_NO_RECORD, 0};
	size = LEGACY_HEAD_SIZE + (size_t)be_get32(p + LEGACY_AT_LENGTH);
	difference = be_get32(p) ^
		     checksum(p + LEGACY_AT_LENGTH, size - LEGACY_AT_LENGTH);
	if (powerof2(difference) ||
	    is_one_bit_error(difference, size - LEGACY_AT_LENGTH))
		return (struct defect){DEFECT_DAMAGED, size};
	if (is_unwritten(s, 0) || is_unwritten(s, size - 1) ||
	    count_zero_sectors(slice((const char *)p, size), s->offset) > 0)
		return (struct defect){DEFECT_TORN, 0};
	return (struct defect){DEFECT_DAMAGED, 0};
}

static struct defect
examine(const struct log_scan *s)
{
	if (is_head_of(next_bytes(s), bytes_left(s), s->index, s->offset))
		return examine_data(s);
	if (s->is_past_legacy || bytes_left(s) < LEGACY_HEAD_SIZE)
		return examine_head(s);
	return examine_legacy(s);
}

/* Whether the records before this one would fit between the scan and it. */
static bool
may_follow(const struct log_scan *s, const struct log_record *r)
{
	return r->index > s->index &&
	       r->index - s->index <=
		   (r->offset - s->offset) / LEGACY_HEAD_SIZE;
}

/* Move r on to the next record that has a whole head.  Sets no entry. */
static bool
find_later(const struct log_scan *s, struct log_record *r)
{
	while (++r->offset + LEGACY_HEAD_SIZE <= s->file.n) {
		const unsigned char *p =
		    (const unsigned char *)s->file.p + r->offset;
		const size_t n = s->file.n - r->offset;

		if (is_head(p, n) && be_get32(p + AT_OFFSET) == r->offset) {
			r->index = be_get64(p + AT_INDEX);
			r->flushed = be_get64(p + AT_FLUSHED);
			if (may_follow(s, r))
				return true;
		} else if (!s->is_past_legacy) {
			r->index = be_get64(p + LEGACY_AT_INDEX);
			if (may_follow(s, r) && decode_legacy(r, p, n))
				return true;
		}
	}
	return false;
}

static enum log_scan_result
skip_to(struct log_scan *s, uint64_t index, size_t offset)
{
	assert(index - 1 <= s->applied);
	assert(offset > s->offset && offset <= s->file.n);
	s->index = index;
	s->offset = offset;
	return LOG_SCAN_SKIPPED;
}

static enum log_scan_result
scan_bad_record(struct log_scan *s)
{
	const struct defect defect = examine(s);
	struct log_record later = {.offset = s->offset};

	if (defect.size > 0 && s->index <= s->applied)
		return skip_to(s, s->index + 1, s->offset + defect.size);
	if (!find_later(s, &later))
		return defect.kind == DEFECT_DAMAGED ? LOG_SCAN_DAMAGED
						     : LOG_SCAN_TORN;
	if (later.index - 1 <= s->applied)
		return skip_to(s, later.index, later.offset);
	if (defect.kind != DEFECT_TORN)
		return LOG_SCAN_DAMAGED;
	while (later.flushed < s->index)
		if (!find_later(s, &later))
			return LOG_SCAN_TORN;
	return LOG_SCAN_DAMAGED;
}

enum log_scan_result
log_scan_next(struct log_scan *s, struct log_record *r)
{
	const struct slice rest = slice(s->file.p + s->offset, bytes_left(s));

	*r = (struct log_record){.index = s->index, .offset = s->offset};
	if (!log_record_decode(r, rest))
		return is_zero(rest.p, rest.n) ? LOG_SCAN_END
					       : scan_bad_record(s);
	s->index++;
	s->offset += r->size;
	s->is_past_legacy = r->size == LOG_RECORD_OVERHEAD + r->entry.data.n;
	return LOG_SCAN_RECORD;
}
