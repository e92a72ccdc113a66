/* The input as a packed block, and as the records of one. */
#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "store/events/block.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* What can be read has only one encoding. */
static void
check_records(struct slice records)
{
	struct slice rest = records;
	struct block_record r;
	struct buf again = {0};

	while (block_next(&rest, &r)) {
		block_record_position(&r);
		block_add(&again, &r);
	}
	assert(
	    slice_eq(buf_slice(&again), slice(records.p, records.n - rest.n)));
	buf_fini(&again);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct slice input = slice(data, n);
	struct buf packed = {0}, records = {0};

	if (n == 0)
		return 0;
	check_records(input);
	if (block_unpack(&records, input) == ERR_OK)
		check_records(buf_slice(&records));
	assert(block_pack(&packed, input) == ERR_OK);
	assert(block_unpack(&records, buf_slice(&packed)) == ERR_OK);
	assert(slice_eq(buf_slice(&records), input));
	buf_fini(&packed);
	buf_fini(&records);
	return 0;
}
