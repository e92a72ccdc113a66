#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/regex/dotnet_syntax.h"
#include "lib/regex/pattern.h"

/* Bytes of all its parts; the maximum that Debian's library allows for one. */
#define MAX_COMPILED ((size_t)64 << 10)

/*
 * The limits of a match.  A step may scan all of the text, so the time that the
 * thread has spent is checked as well, every so many steps.
 */
#define MAX_STEPS   4000000
#define MAX_US      100000
#define TIMED_STEPS 256
#define MAX_KIB     1024

/*
 * Timing takes system calls, so it begins after so many steps, unless the sizes
 * of pattern and text multiply to more than this.
 */
#define QUICK_STEPS 32
#define QUICK_SIZES 16384

/* An event is read in the time of so many steps, or of so many us. */
#define EVENT_STEPS 50
#define EVENT_US    4

#define UNUSABLE "The regular expression cannot be used: "

#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* As .NET has them: \u0041 is a character, and names of groups may repeat. */
#define OPTIONS                                                    \
	(PCRE2_UTF | PCRE2_UCP | PCRE2_ALT_BSUX | PCRE2_DUPNAMES | \
	    PCRE2_NEVER_BACKSLASH_C)

/*
 * No JIT compiler: it wants memory that can be written and executed, which
 * systemd's MemoryDenyWriteExecute= forbids.
 */
struct pattern {
	/* The lookbehinds of dotnet_syntax.h, then the expression itself. */
	pcre2_code *parts[DOTNET_MAX_LOOKBEHINDS + 1];
	size_t nparts;
	size_t size; /* bytes of all parts */
	pcre2_match_data *found;
	pcre2_match_context *limits;
};

/* A match that is under way. */
struct attempt {
	size_t part;    /* that is being matched */
	uint16_t *ends; /* for each offset, a bit for each lookbehind */
	size_t steps;
	int64_t began_us; /* of the thread's time; -1: it is not timed yet */
};

static_assert(DOTNET_MAX_LOOKBEHINDS <= 16, "each has a bit of ends");

/* Why PCRE2 rejects a translation. */
struct mistake {
	int code; /* 0: there is none */
	size_t at;
};

static struct mistake
add_part(struct pattern *p, struct slice text, uint32_t options)
{
	pcre2_compile_context *c = pcre2_compile_context_create(NULL);
	struct mistake m = {PCRE2_ERROR_HEAP_FAILED, 0};
	pcre2_code *code;
	size_t size = 0;

	if (c == NULL)
		return m;
	pcre2_set_newline(c, PCRE2_NEWLINE_LF);
	code = pcre2_compile(
	    (PCRE2_SPTR)text.p, text.n, options, &m.code, &m.at, c);
	pcre2_compile_context_free(c);
	if (code == NULL)
		return m;
	p->parts[p->nparts++] = code;
	pcre2_pattern_info(code, PCRE2_INFO_SIZE, &size);
	p->size += size;
	return (struct mistake){0, 0};
}

/* NULL: the parts can be used.  Else a phrase that says why not. */
static const char *
check_parts(const struct pattern *p)
{
	uint32_t references;
	size_t i;

	for (i = 0; i < p->nparts; i++) {
		pcre2_pattern_info(
		    p->parts[i], PCRE2_INFO_BACKREFMAX, &references);
		if (references > 0 && p->nparts > 1)
			return "it has both a backreference and a lookbehind "
			       "of varying length";
	}
	return p->size > MAX_COMPILED ? "it is too large" : NULL;
}

/* PCRE2 would not give back characters for the sake of a callout. */
static struct mistake
add_parts(struct pattern *p, const struct translation *t)
{
	uint32_t options = OPTIONS | (t->splits ? PCRE2_NO_AUTO_POSSESS : 0);
	struct mistake m = {0, 0};
	size_t i;

	for (i = 0; m.code == 0 && i < t->nlookbehinds; i++)
		m = add_part(p, buf_slice(&t->lookbehinds[i]), options);
	return m.code == 0 ? add_part(p, buf_slice(&t->text), options) : m;
}

/* Report what PCRE2 has found, and where that is in the original. */
static void
explain_mistake(struct mistake m, struct slice text, char why[PATTERN_WHY_SIZE])
{
	struct translation t = {.stops_at = m.at};
	char what[PATTERN_WHY_SIZE / 2];

	pcre2_get_error_message(m.code, (PCRE2_UCHAR *)what, sizeof(what));
	if (m.at == 0) {
		snprintf(why, PATTERN_WHY_SIZE, UNUSABLE "%s.", what);
		return;
	}
	dotnet_syntax_translate(&t, text);
	snprintf(
	    why, PATTERN_WHY_SIZE, UNUSABLE "%s, at byte %zu.", what, t.at);
	translation_fini(&t);
}

/* From 10.43 on, PCRE2 has lookbehinds that vary by up to 255 characters. */
static bool
is_lookbehind_error(struct mistake m)
{
#ifdef PCRE2_ERROR_MAX_VAR_LOOKBEHIND_EXCEEDED
	if (m.code == PCRE2_ERROR_MAX_VAR_LOOKBEHIND_EXCEEDED)
		return true;
#endif
	return m.code == PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH;
}

static bool
compile(struct pattern *p, struct slice text, char why[PATTERN_WHY_SIZE])
{
	struct translation t = {.splits = false};
	struct mistake m = {0, 0};
	const char *phrase;

	if (dotnet_syntax_translate(&t, text))
		m = add_parts(p, &t);
	if (is_lookbehind_error(m)) {
		translation_fini(&t);
		t = (struct translation){.splits = true};
		m.code = dotnet_syntax_translate(&t, text)
			     ? add_parts(p, &t).code
			     : 0;
		m.at = 0;
	}
	translation_fini(&t);
	if (t.why != NULL)
		snprintf(why, PATTERN_WHY_SIZE, UNUSABLE "%s, at byte %zu.",
		    t.why, t.at);
	else if (m.code != 0)
		explain_mistake(m, text, why);
	else if ((phrase = check_parts(p)) != NULL)
		snprintf(why, PATTERN_WHY_SIZE, UNUSABLE "%s.", phrase);
	else
		return true;
	return false;
}

/* Whether it may have a verb, a recursion, or another group that .NET lacks. */
static bool
is_pcre_syntax(struct slice text)
{
	size_t i;

	for (i = 0; i + 1 < text.n; i++)
		if ((text.p[i] == '(' &&
			(text.p[i + 1] == '*' || text.p[i + 1] == '?')) ||
		    (text.p[i] == '\\' && text.p[i + 1] == 'g'))
			return true;
	return false;
}

/*
 * Version 0.3 took PCRE2's own syntax as well, such as recursion, and stored
 * groups may have it.
 */
static bool
compile_untranslated(struct pattern *p, struct slice text)
{
	while (p->nparts > 0)
		pcre2_code_free(p->parts[--p->nparts]);
	p->size = 0;
	return add_part(p, text, OPTIONS | PCRE2_AUTO_CALLOUT).code == 0 &&
	       check_parts(p) == NULL;
}

bool
pattern_new(struct pattern **pp, struct slice text, char why[PATTERN_WHY_SIZE])
{
	struct pattern *p = *pp = xcalloc(1, sizeof(*p));

	p->found = pcre2_match_data_create(2, NULL);
	p->limits = pcre2_match_context_create(NULL);
	if (p->found == NULL || p->limits == NULL) {
		snprintf(why, PATTERN_WHY_SIZE, "The server is out of memory.");
	} else if (compile(p, text, why) ||
		   (is_pcre_syntax(text) && compile_untranslated(p, text))) {
		pcre2_set_heap_limit(p->limits, MAX_KIB);
		pcre2_set_match_limit(p->limits, 4 * MAX_STEPS);
		return true;
	}
	pattern_free(pp);
	return false;
}

void
pattern_free(struct pattern **pp)
{
	struct pattern *p = *pp;

	if (p == NULL)
		return;
	pcre2_match_context_free(p->limits);
	pcre2_match_data_free(p->found);
	while (p->nparts > 0)
		pcre2_code_free(p->parts[--p->nparts]);
	free(p);
	*pp = NULL;
}

static int64_t
thread_time_us(void)
{
	struct timespec t = {0, 0};

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/*
 * False: it was one too many.  The library's own limit restarts at each
 * character of the text, so that all together could take minutes.
 */
static bool
count_step(struct attempt *a)
{
	if (++a->steps == QUICK_STEPS && a->began_us < 0)
		a->began_us = thread_time_us();
	return a->steps % TIMED_STEPS != 0 ||
	       (a->steps < MAX_STEPS &&
		   thread_time_us() - a->began_us < MAX_US);
}

/* 0: continue.  1: go back, and try something else. */
static int
on_callout(pcre2_callout_block *block, void *attempt)
{
	uint32_t number = block->callout_number;
	struct attempt *a = attempt;
	bool has_end;

	if (!count_step(a))
		return PCRE2_ERROR_MATCHLIMIT;
	if (number == 0 || a->ends == NULL)
		return 0;
	if (number == DOTNET_END_CALLOUT) {
		a->ends[block->current_position] |= (uint16_t)(1u << a->part);
		return 1;
	}
	has_end =
	    (a->ends[block->current_position] >> (number - 1) / 2 & 1) != 0;
	return has_end == (number % 2 == 0);
}

/* As .NET decodes it, but for how many characters stand for several bytes. */
static void
decode(struct buf *out, struct slice text)
{
	size_t n;

	while ((n = json_utf8_length(text)) < text.n) {
		buf_add(out, text.p, n);
		buf_add_str(out, REPLACEMENT);
		text = slice_from(text, n + 1);
	}
	buf_add_slice(out, text);
}

/* A lookbehind never matches: it records each offset where it could end. */
static enum err
match_utf8(struct pattern *p, struct slice text, size_t *cost)
{
	PCRE2_SPTR subject = (PCRE2_SPTR)(text.n == 0 ? "" : text.p);
	int found = PCRE2_ERROR_NOMATCH;
	struct attempt a = {.began_us = -1};
	size_t by_steps, by_time;

	if (p->nparts > 1 &&
	    (a.ends = calloc(text.n + 1, sizeof(*a.ends))) == NULL)
		return ERR_NO_MEMORY;
	if (p->size * text.n > QUICK_SIZES)
		a.began_us = thread_time_us();
	pcre2_set_callout(p->limits, on_callout, &a);
	for (; a.part < p->nparts && found == PCRE2_ERROR_NOMATCH; a.part++)
		found = pcre2_match(p->parts[a.part], subject, text.n, 0,
		    PCRE2_NO_UTF_CHECK, p->found, p->limits);
	free(a.ends);
	by_steps = a.steps / EVENT_STEPS;
	by_time = a.began_us < 0
		      ? 0
		      : (size_t)(thread_time_us() - a.began_us) / EVENT_US;
	*cost += MAX(by_steps, by_time);
	if (found >= 0)
		return ERR_OK;
	if (found == PCRE2_ERROR_NOMATCH)
		return ERR_NO_EVENT;
	return found == PCRE2_ERROR_NOMEMORY ? ERR_NO_MEMORY : ERR_TOO_COMPLEX;
}

enum err
pattern_match(struct pattern *p, struct slice text, size_t *cost)
{
	struct buf decoded = {0};
	enum err e;

	if (json_utf8_valid(text))
		return match_utf8(p, text, cost);
	decode(&decoded, text);
	e = buf_failed(&decoded) ? ERR_NO_MEMORY
				 : match_utf8(p, buf_slice(&decoded), cost);
	buf_fini(&decoded);
	return e;
}

struct slice
pattern_extract(struct pattern *p, struct slice text)
{
	const PCRE2_SIZE *span = pcre2_get_ovector_pointer(p->found);
	uint32_t groups = 0;
	size_t cost = 0;

	if (!json_utf8_valid(text) || match_utf8(p, text, &cost) != ERR_OK)
		return slice("", 0);
	pcre2_pattern_info(
	    p->parts[p->nparts - 1], PCRE2_INFO_CAPTURECOUNT, &groups);
	if (groups > 0 && span[2] != PCRE2_UNSET)
		span += 2;
	return slice(
	    text.p + span[0], span[1] > span[0] ? span[1] - span[0] : 0);
}
