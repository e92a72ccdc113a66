#include "config.h"

#include <nettle/sha2.h>
#include <nettle/siv-cmac.h>
#include <stdint.h>

#include "lib/hex.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/read/page_token.h"

#define SECRET NAME_OF_ACCOUNTS "admin"

static const uint8_t nonce[SIV_MIN_NONCE_SIZE];

/*
 * Its first event holds the random hash of a password.  Where there is none the
 * key is no secret, and only keeps names from being read at once.
 */
static enum err
find_key(struct txn *tx, struct siv_cmac_aes128_ctx *ctx)
{
	uint8_t key[SHA256_DIGEST_SIZE];
	struct sha256_ctx hash;
	struct stream_record r;
	struct event ev = {.data = {"", 0}};
	struct page *pg = page_new();
	enum err e = tbl_streams_get(tx, slice_str(SECRET), &r);

	if (e == ERR_OK) {
		ev.number = r.first;
		e = tbl_events_get(tx, pg, r.id, &ev);
	}
	sha256_init(&hash);
	if (e == ERR_OK)
		sha256_update(&hash, ev.data.n, (const uint8_t *)ev.data.p);
	sha256_digest(&hash, sizeof(key), key);
	siv_cmac_aes128_set_key(ctx, key);
	explicit_bzero(key, sizeof(key));
	page_free(&pg);
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
page_token_print(struct txn *tx, struct slice name, char *out)
{
	uint8_t raw[PAGE_TOKEN_MAX + PAGE_TOKEN_EXTRA];
	struct siv_cmac_aes128_ctx ctx;
	size_t n = name.n + PAGE_TOKEN_EXTRA;
	enum err e = find_key(tx, &ctx);

	if (e != ERR_OK)
		return e;
	siv_cmac_aes128_encrypt_message(&ctx, sizeof(nonce), nonce, 0, NULL, n,
	    raw, (const uint8_t *)name.p);
	hex_print(out, raw, n);
	return ERR_OK;
}

enum err
page_token_read(
    struct txn *tx, struct slice text, char *out, struct slice *name)
{
	uint8_t raw[PAGE_TOKEN_MAX + PAGE_TOKEN_EXTRA];
	struct siv_cmac_aes128_ctx ctx;
	size_t i, n = text.n / 2;
	int byte;
	enum err e;

	if (text.n % 2 != 0 || n <= PAGE_TOKEN_EXTRA || n > sizeof(raw))
		return ERR_INVALID;
	for (i = 0; i < n; i++) {
		if ((byte = hex_byte(text.p + 2 * i)) < 0)
			return ERR_INVALID;
		raw[i] = (uint8_t)byte;
	}
	if ((e = find_key(tx, &ctx)) != ERR_OK)
		return e;
	*name = slice(out, n - PAGE_TOKEN_EXTRA);
	return siv_cmac_aes128_decrypt_message(&ctx, sizeof(nonce), nonce, 0,
		   NULL, name->n, (uint8_t *)out, raw) == 1
		   ? ERR_OK
		   : ERR_INVALID;
}
