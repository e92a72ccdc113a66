#include "config.h"

#include "lib/be.h"
#include "store/bdb/segments/segment_hash.h"
#include "store/events/block.h"

#define LENGTH_BYTES 4

/* The nonce starts at 0, and each digest adds 1 to it. */
void
segment_hash_init(struct segment_hash *h)
{
	static const uint8_t key[UMAC_KEY_SIZE] = "Rill's segments";

	umac128_set_key(&h->record, key);
	sha256_init(&h->all);
}

static void
add_record(struct segment_hash *h, struct slice record)
{
	unsigned char digest[LENGTH_BYTES + UMAC128_DIGEST_SIZE];

	be_put32(digest, (uint32_t)record.n);
	umac128_update(&h->record, record.n, (const uint8_t *)record.p);
	umac128_digest(&h->record, UMAC128_DIGEST_SIZE, digest + LENGTH_BYTES);
	sha256_update(&h->all, sizeof(digest), digest);
}

void
segment_hash_add(struct segment_hash *h, struct slice records)
{
	struct slice rest = records;
	struct block_record unused;

	for (; block_next(&rest, &unused); records = rest)
		add_record(h, slice(records.p, records.n - rest.n));
	if (rest.n > 0)
		add_record(h, rest);
}

void
segment_hash_finish(
    struct segment_hash *h, unsigned char out[SEGMENT_HASH_SIZE])
{
	sha256_digest(&h->all, SEGMENT_HASH_SIZE, out);
}
