#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/entropy.h"
#include "store/maintenance/continuous_backup/blob.h"

#define EPOCH_DIGITS 8

void
blob_init(struct blob *b, uint64_t epoch)
{
	uint64_t nonce;

	entropy_fill(&nonce, sizeof(nonce));
	*b = (struct blob){0};
	snprintf(b->id, sizeof(b->id), "%08" PRIx32 "%016" PRIx64,
	    (uint32_t)epoch, nonce);
}

enum err
blob_add(
    struct repository *r, struct blob *b, struct slice chunk, bool compresses)
{
	char key[REPOSITORY_KEY_SIZE];

	blob_key(key, b->id, b->chunks++);
	b->bytes += chunk.n;
	return repository_put(
	    r, &(struct repository_object){key, NULL, chunk, compresses});
}

void
blob_key(char key[REPOSITORY_KEY_SIZE], const char *id, uint64_t index)
{
	snprintf(
	    key, REPOSITORY_KEY_SIZE, BLOB_PREFIX "%.24s/%" PRIu64, id, index);
}

bool
blob_parse_key(const char *key, char id[BLOB_ID_SIZE])
{
	int end = 0;

	return sscanf(key, BLOB_PREFIX "%24[0-9a-f]/%*[0-9]%n", id, &end) ==
		   1 &&
	       key[end] == '\0' && strlen(id) == BLOB_ID_SIZE - 1;
}

uint64_t
blob_epoch(const char *id)
{
	char digits[EPOCH_DIGITS + 1] = "";

	memcpy(digits, id, EPOCH_DIGITS);
	return strtoull(digits, NULL, 16);
}
