#include "config.h"

#include <stddef.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/maintenance/continuous_backup/catalog_json.h"
#include "tests/simulation/backup/shortcuts.h"
#include "tests/simulation/world/replace.h"

#define LISTS(each)                                                  \
	each(timelines) each(snapshots) each(segments) each(holders) \
	    each(erasures) each(dropped)

/* A dump is a string.  Each word begins with a digit: whether it is not zero.
 */
#define WORD    sizeof(uint64_t)
#define NO_WORD '0'
#define ONES    UINT64_C(0x0101010101010101)
#define HIGHS   (ONES << 7)

DECLARE_REAL(catalog_json_print);
DECLARE_REAL(catalog_json_read);

static bool uses_json;

void
shortcuts_use_json(void)
{
	uses_json = true;
}

static enum err
sim_seal(struct buf *b, const struct envelope *e, struct slice contents)
{
	buf_reset(b);
	buf_add_slice(b, contents);
	return buf_error(b);
}
REPLACE(envelope_seal, sim_seal);

static enum err
sim_open(struct buf *b, const struct envelope *e, const char **why)
{
	return ERR_OK;
}
REPLACE(envelope_open, sim_open);

static enum err
sim_download(struct repository *r, const struct download *d)
{
	struct buf contents = {0};
	char key[REPOSITORY_KEY_SIZE];
	enum err e = ERR_OK;

	for (uint64_t i = d->first; e == ERR_OK && i < d->end; i++) {
		d->name(d->arg, i, key);
		if ((e = repository_get(r, key, &contents, NULL)) == ERR_OK)
			e = d->take(d->arg, i, buf_slice(&contents));
		else if (e == ERR_NO_EVENT)
			e = ERR_CORRUPT;
	}
	buf_fini(&contents);
	return e;
}
REPLACE(repository_download, sim_download);

/* Each word becomes two, in which no byte is zero. */
static char *
dump_words(char *out, const void *from, size_t bytes)
{
	uint64_t word, halves[2];

	for (size_t at = 0; at < bytes; at += WORD) {
		memcpy(&word, (const char *)from + at, WORD);
		*out++ = (char)(NO_WORD + (word != 0));
		if (word == 0)
			continue;
		halves[0] = word | HIGHS;
		halves[1] = word | ~HIGHS;
		memcpy(out, halves, sizeof(halves));
		out += sizeof(halves);
	}
	return out;
}

static void *
load_words(const char **in, void *to, size_t bytes)
{
	uint64_t halves[2], word;

	memset(to, 0, bytes);
	for (size_t at = 0; at < bytes; at += WORD) {
		if (*(*in)++ == NO_WORD)
			continue;
		memcpy(halves, *in, sizeof(halves));
		*in += sizeof(halves);
		word = halves[0] & halves[1];
		memcpy((char *)to + at, &word, WORD);
	}
	return to;
}

#define BYTES(list)      (c->n##list * sizeof(*c->list))
#define PLUS_BYTES(list) +BYTES(list)
#define CLEAR(list)      head.list = NULL;
#define DUMP(list)       out = dump_words(out, c->list, BYTES(list));
#define LOAD(list) \
	c->list = load_words(&in, xmalloc(BYTES(list) + 1), BYTES(list));

static char *
sim_print(const struct catalog *c)
{
	struct catalog head = *c;
	char *text, *out;

	if (uses_json)
		return real_catalog_json_print(c);
	text = xmalloc(3 * (sizeof(head) LISTS(PLUS_BYTES)));
	LISTS(CLEAR)
	out = dump_words(text, &head, offsetof(struct catalog, etag));
	LISTS(DUMP)
	*out = '\0';
	return text;
}
REPLACE(catalog_json_print, sim_print);

static bool
sim_read(struct catalog *c, struct slice text)
{
	const char *in = text.p;

	if (uses_json)
		return real_catalog_json_read(c, text);
	load_words(&in, c, offsetof(struct catalog, etag));
	LISTS(LOAD)
	return true;
}
REPLACE(catalog_json_read, sim_read);
