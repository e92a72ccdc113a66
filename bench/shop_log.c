/*
 * shop_log - the shop's events as records of KurrentDB's log, for move_in.py.
 *
 * usage: shop_log FROM TO POSITION BYTES
 *
 * Prints the events FROM up to TO, or as many as fit in BYTES, as they would
 * lie from POSITION on.  Standard error gets the number of the next event.
 */
#include "config.h"

#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <uuid/uuid.h>

#include "bench/clients/workload.h"

#define OPEN_STREAMS 20000
#define RECORD_BYTES (2 * WORKLOAD_SHOP_BYTES)
#define LENGTH_BYTES 4

#define PREPARE        0
#define RECORD_VERSION 1
#define SINGLE_JSON    0x127 /* data, first, last, committed, JSON */
#define FIRST_TICKS    UINT64_C(638355968000000000)

static char *
put_number(char *p, uint64_t n, size_t bytes)
{
	const uint64_t little = htole64(n);

	return mempcpy(p, &little, bytes);
}

static char *
put_text(char *p, const char *text, size_t n, size_t length_bytes)
{
	return mempcpy(put_number(p, n, length_bytes), text, n);
}

/* Returns the size of the record, with its length on both sides. */
static size_t
encode_record(char record[RECORD_BYTES], const struct workload_event *e,
    uint64_t position)
{
	char *const start = record + LENGTH_BYTES, *p = start;
	uuid_t id;

	uuid_parse(e->id, id);
	*p++ = PREPARE;
	*p++ = RECORD_VERSION;
	p = put_number(p, position, 8);
	p = put_number(p, SINGLE_JSON, 2);
	p = put_number(p, position, 8); /* of its transaction */
	p = put_number(p, 0, 4);        /* its place in that */
	p = put_number(p, e->revision - 1, 8);
	p = put_text(p, e->stream, strlen(e->stream), 1);
	p = mempcpy(p, id, sizeof(id));
	p = mempcpy(p, id, sizeof(id)); /* of the request */
	p = put_number(p, FIRST_TICKS + position, 8);
	p = put_text(p, e->type, strlen(e->type), 1);
	p = put_text(p, e->data, e->data_len, LENGTH_BYTES);
	p = put_text(p, e->metadata, strlen(e->metadata), LENGTH_BYTES);
	put_number(record, (uint64_t)(p - start), LENGTH_BYTES);
	p = put_number(p, (uint64_t)(p - start), LENGTH_BYTES);
	return (size_t)(p - record);
}

int
main(int argc, char **argv)
{
	static char data[WORKLOAD_SHOP_BYTES], record[RECORD_BYTES];
	static char output[1 << 16];
	const struct workload shop = {.streams = OPEN_STREAMS};
	struct workload_event e = {.data = data};
	uint64_t n, to, position, end;
	size_t size;

	if (argc != 5) {
		fputs("usage: shop_log FROM TO POSITION BYTES\n", stderr);
		return EX_USAGE;
	}
	to = strtoull(argv[2], NULL, 10);
	position = strtoull(argv[3], NULL, 10);
	end = position + strtoull(argv[4], NULL, 10);
	setvbuf(stdout, output, _IOFBF, sizeof(output));
	for (n = strtoull(argv[1], NULL, 10); n < to; n++) {
		workload_shop(&shop, n, &e);
		size = encode_record(record, &e, position);
		if ((position += size) > end)
			break;
		fwrite(record, 1, size, stdout);
	}
	fprintf(stderr, "%" PRIu64 "\n", n);
	return fflush(stdout) == 0 && !ferror(stdout) ? EX_OK : EX_IOERR;
}
