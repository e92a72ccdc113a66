/* The input as a segment of the Raft log, and as the data of an entry. */
#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "cluster-agent/raft/log_record.h"

#define FIRST 11

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#ifdef HAVE_RAFT
static enum log_scan_result
scan_to_end(struct slice file, uint64_t applied)
{
	struct log_scan s = {.file = file, .applied = applied, .index = FIRST};
	enum log_scan_result result;
	struct log_record r;

	while ((result = log_scan_next(&s, &r)) < LOG_SCAN_END)
		assert(s.offset > r.offset && s.offset <= file.n);
	return result;
}

static void
check_input(const uint8_t *data, size_t n)
{
	const struct slice raw = slice(n == 0 ? "" : (const char *)data, n);
	struct log_record r = {.entry.data = raw, .index = FIRST};
	const size_t bit = n < 2 ? 0 : (size_t)(data[0] << 8 | data[1]);
	struct buf b = {0};

	scan_to_end(raw, 0);
	scan_to_end(raw, FIRST + 1);
	log_record_encode(&r, &b);
	assert(scan_to_end(buf_slice(&b), 0) == LOG_SCAN_END);
	b.p[bit / 8 % b.n] ^= (char)(1 << bit % 8);
	assert(scan_to_end(buf_slice(&b), 0) == LOG_SCAN_DAMAGED);
	buf_fini(&b);
}
#endif

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
#ifdef HAVE_RAFT
	check_input(data, n);
#endif
	(void)data;
	(void)n;
	return 0;
}
