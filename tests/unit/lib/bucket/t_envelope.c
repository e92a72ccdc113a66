/* What an envelope hides, and which changes it notices. */
#include "config.h"

#include <string.h>

#include "lib/bucket/envelope.h"
#include "tests/unit/fixtures/store.h"

#define CONTENTS "an event, an event, an event, an event"
#define KEY_TEXT "0123456789abcdef0123456789abcdef"

static struct envelope_key none, key;

static enum err
seal_and_open(
    struct envelope sealing, struct envelope opening, size_t flipped_bit)
{
	struct buf b = {0};
	const char *why;
	enum err e;

	assert_int_equal(
	    envelope_seal(&b, &sealing, slice_str(CONTENTS)), ERR_OK);
	assert_int_equal(
	    memmem(b.p, b.n, "an event", 8) == NULL, sealing.key->is_set);
	if (flipped_bit != SIZE_MAX)
		b.p[flipped_bit / 8 % b.n] ^= (char)(1 << flipped_bit % 8);
	if ((e = envelope_open(&b, &opening, &why)) == ERR_OK)
		assert_true(slice_is(buf_slice(&b), CONTENTS));
	buf_fini(&b);
	return e;
}

static void
every_flipped_bit_is_noticed(void **state)
{
	struct envelope e = {.name = "a"};
	size_t kind, bit;

	(void)state;
	for (kind = 0; kind < 4; kind++) {
		e.key = kind & 1 ? &key : &none;
		e.compresses = kind & 2;
		assert_int_equal(seal_and_open(e, e, SIZE_MAX), ERR_OK);
		for (bit = 0; bit < 800; bit++)
			assert_int_not_equal(seal_and_open(e, e, bit), ERR_OK);
	}
}

static void
no_object_passes_for_another_or_for_an_encrypted_one(void **state)
{
	const struct envelope a = {&key, "a", false}, b = {&key, "b", false},
			      plain = {&none, "a", false};

	(void)state;
	assert_int_equal(seal_and_open(a, b, SIZE_MAX), ERR_CORRUPT);
	assert_int_equal(seal_and_open(plain, a, SIZE_MAX), ERR_DENIED);
}

static void
a_key_is_the_same_however_an_editor_saves_it(void **state)
{
	struct envelope_key k = {0};

	(void)state;
	assert_null(envelope_key_read(
	    &k, slice_str("\xef\xbb\xbf" KEY_TEXT " \r\n\n")));
	assert_memory_equal(k.bytes, key.bytes, sizeof(k.bytes));
	assert_non_null(envelope_key_read(&k, slice_str("a password")));
	assert_non_null(
	    envelope_key_read(&k, slice_str(KEY_TEXT "\r\n" KEY_TEXT)));
}

static void
a_range_decrypts_to_that_part_of_the_contents(void **state)
{
	struct envelope e = {.name = "a"};
	struct buf sealed = {0}, range = {0};
	struct envelope_salt salt;
	uint32_t at;
	int kind;

	(void)state;
	for (kind = 0; kind < 2; kind++) {
		e.key = kind == 1 ? &key : &none;
		assert_int_equal(
		    envelope_seal(&sealed, &e, slice_str(CONTENTS)), ERR_OK);
		salt = envelope_salt_of(buf_slice(&sealed));
		for (at = 0; at < strlen(CONTENTS);
		     at += ENVELOPE_CIPHER_STEP) {
			buf_reset(&range);
			buf_add(&range, sealed.p + ENVELOPE_HEADER_SIZE + at,
			    strlen(CONTENTS) - at);
			assert_int_equal(
			    envelope_decrypt_range(&range, e.key, &salt, at),
			    ERR_OK);
			assert_true(slice_is(buf_slice(&range), &CONTENTS[at]));
		}
	}
	buf_fini(&sealed);
	buf_fini(&range);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_flipped_bit_is_noticed),
	    cmocka_unit_test(
		no_object_passes_for_another_or_for_an_encrypted_one),
	    cmocka_unit_test(a_range_decrypts_to_that_part_of_the_contents),
	    cmocka_unit_test(a_key_is_the_same_however_an_editor_saves_it),
	};

	envelope_key_read(&key, slice_str(KEY_TEXT));
	return cmocka_run_group_tests(tests, NULL, NULL);
}
