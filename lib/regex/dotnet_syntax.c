#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "lib/regex/dotnet_syntax.h"
#include "lib/array_size.h"

#define MAX_DEPTH 100  /* of groups, and of subtractions */
#define MAX_CLASS 2048 /* bytes: all of it is tried for each character */

#define STEP "(?C)"

#define DIGITS     "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"
#define LOWER      "abcdefghijklmnopqrstuvwxyz"
#define NAME       DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"

/* .NET's \w and \W, as members of a class. */
#define WORD "\\p{L}\\p{Mn}\\p{Nd}\\p{Pc}"
#define NOT_WORD                                                          \
	"\\p{Mc}\\p{Me}\\p{Nl}\\p{No}\\p{Pd}\\p{Ps}\\p{Pe}\\p{Pi}\\p{Pf}" \
	"\\p{Po}\\p{S}\\p{Z}\\p{C}"
#define BOUNDARY     "(?(?<=[" WORD "])(?![" WORD "])|(?=[" WORD "]))"
#define NOT_BOUNDARY "(?(?<=[" WORD "])(?=[" WORD "])|(?![" WORD "]))"

/* An option's bit is its letter's index here.  PCRE2 never sees x. */
#define OPTION_LETTERS "ximns"
#define IGNORES_BLANKS 1u

#define FIRST_SURROGATE 0xd800
#define LAST_SURROGATE  0xdfff
#define LAST_CHARACTER  0x10ffff

/*
 * The Unicode blocks that .NET knows by name.  Those of surrogates have the
 * characters that UTF-16 writes with them.
 */
static const struct unicode_block {
	const char *name;
	uint32_t first, last; /* code points */
} blocks[] = {
    {"IsBasicLatin", 0x0000, 0x007f},
    {"IsLatin-1Supplement", 0x0080, 0x00ff},
    {"IsLatinExtended-A", 0x0100, 0x017f},
    {"IsLatinExtended-B", 0x0180, 0x024f},
    {"IsIPAExtensions", 0x0250, 0x02af},
    {"IsSpacingModifierLetters", 0x02b0, 0x02ff},
    {"IsCombiningDiacriticalMarks", 0x0300, 0x036f},
    {"IsGreek", 0x0370, 0x03ff},
    {"IsGreekandCoptic", 0x0370, 0x03ff},
    {"IsCyrillic", 0x0400, 0x04ff},
    {"IsCyrillicSupplement", 0x0500, 0x052f},
    {"IsArmenian", 0x0530, 0x058f},
    {"IsHebrew", 0x0590, 0x05ff},
    {"IsArabic", 0x0600, 0x06ff},
    {"IsSyriac", 0x0700, 0x074f},
    {"IsThaana", 0x0780, 0x07bf},
    {"IsDevanagari", 0x0900, 0x097f},
    {"IsBengali", 0x0980, 0x09ff},
    {"IsGurmukhi", 0x0a00, 0x0a7f},
    {"IsGujarati", 0x0a80, 0x0aff},
    {"IsOriya", 0x0b00, 0x0b7f},
    {"IsTamil", 0x0b80, 0x0bff},
    {"IsTelugu", 0x0c00, 0x0c7f},
    {"IsKannada", 0x0c80, 0x0cff},
    {"IsMalayalam", 0x0d00, 0x0d7f},
    {"IsSinhala", 0x0d80, 0x0dff},
    {"IsThai", 0x0e00, 0x0e7f},
    {"IsLao", 0x0e80, 0x0eff},
    {"IsTibetan", 0x0f00, 0x0fff},
    {"IsMyanmar", 0x1000, 0x109f},
    {"IsGeorgian", 0x10a0, 0x10ff},
    {"IsHangulJamo", 0x1100, 0x11ff},
    {"IsEthiopic", 0x1200, 0x137f},
    {"IsCherokee", 0x13a0, 0x13ff},
    {"IsUnifiedCanadianAboriginalSyllabics", 0x1400, 0x167f},
    {"IsOgham", 0x1680, 0x169f},
    {"IsRunic", 0x16a0, 0x16ff},
    {"IsTagalog", 0x1700, 0x171f},
    {"IsHanunoo", 0x1720, 0x173f},
    {"IsBuhid", 0x1740, 0x175f},
    {"IsTagbanwa", 0x1760, 0x177f},
    {"IsKhmer", 0x1780, 0x17ff},
    {"IsMongolian", 0x1800, 0x18af},
    {"IsLimbu", 0x1900, 0x194f},
    {"IsTaiLe", 0x1950, 0x197f},
    {"IsKhmerSymbols", 0x19e0, 0x19ff},
    {"IsPhoneticExtensions", 0x1d00, 0x1d7f},
    {"IsLatinExtendedAdditional", 0x1e00, 0x1eff},
    {"IsGreekExtended", 0x1f00, 0x1fff},
    {"IsGeneralPunctuation", 0x2000, 0x206f},
    {"IsSuperscriptsandSubscripts", 0x2070, 0x209f},
    {"IsCurrencySymbols", 0x20a0, 0x20cf},
    {"IsCombiningDiacriticalMarksforSymbols", 0x20d0, 0x20ff},
    {"IsCombiningMarksforSymbols", 0x20d0, 0x20ff},
    {"IsLetterlikeSymbols", 0x2100, 0x214f},
    {"IsNumberForms", 0x2150, 0x218f},
    {"IsArrows", 0x2190, 0x21ff},
    {"IsMathematicalOperators", 0x2200, 0x22ff},
    {"IsMiscellaneousTechnical", 0x2300, 0x23ff},
    {"IsControlPictures", 0x2400, 0x243f},
    {"IsOpticalCharacterRecognition", 0x2440, 0x245f},
    {"IsEnclosedAlphanumerics", 0x2460, 0x24ff},
    {"IsBoxDrawing", 0x2500, 0x257f},
    {"IsBlockElements", 0x2580, 0x259f},
    {"IsGeometricShapes", 0x25a0, 0x25ff},
    {"IsMiscellaneousSymbols", 0x2600, 0x26ff},
    {"IsDingbats", 0x2700, 0x27bf},
    {"IsMiscellaneousMathematicalSymbols-A", 0x27c0, 0x27ef},
    {"IsSupplementalArrows-A", 0x27f0, 0x27ff},
    {"IsBraillePatterns", 0x2800, 0x28ff},
    {"IsSupplementalArrows-B", 0x2900, 0x297f},
    {"IsMiscellaneousMathematicalSymbols-B", 0x2980, 0x29ff},
    {"IsSupplementalMathematicalOperators", 0x2a00, 0x2aff},
    {"IsMiscellaneousSymbolsandArrows", 0x2b00, 0x2bff},
    {"IsCJKRadicalsSupplement", 0x2e80, 0x2eff},
    {"IsKangxiRadicals", 0x2f00, 0x2fdf},
    {"IsIdeographicDescriptionCharacters", 0x2ff0, 0x2fff},
    {"IsCJKSymbolsandPunctuation", 0x3000, 0x303f},
    {"IsHiragana", 0x3040, 0x309f},
    {"IsKatakana", 0x30a0, 0x30ff},
    {"IsBopomofo", 0x3100, 0x312f},
    {"IsHangulCompatibilityJamo", 0x3130, 0x318f},
    {"IsKanbun", 0x3190, 0x319f},
    {"IsBopomofoExtended", 0x31a0, 0x31bf},
    {"IsKatakanaPhoneticExtensions", 0x31f0, 0x31ff},
    {"IsEnclosedCJKLettersandMonths", 0x3200, 0x32ff},
    {"IsCJKCompatibility", 0x3300, 0x33ff},
    {"IsCJKUnifiedIdeographsExtensionA", 0x3400, 0x4dbf},
    {"IsYijingHexagramSymbols", 0x4dc0, 0x4dff},
    {"IsCJKUnifiedIdeographs", 0x4e00, 0x9fff},
    {"IsYiSyllables", 0xa000, 0xa48f},
    {"IsYiRadicals", 0xa490, 0xa4cf},
    {"IsHangulSyllables", 0xac00, 0xd7af},
    {"IsHighSurrogates", 0x10000, 0xeffff},
    {"IsHighPrivateUseSurrogates", 0xf0000, 0x10ffff},
    {"IsLowSurrogates", 0x10000, 0x10ffff},
    {"IsPrivateUse", 0xe000, 0xf8ff},
    {"IsPrivateUseArea", 0xe000, 0xf8ff},
    {"IsCJKCompatibilityIdeographs", 0xf900, 0xfaff},
    {"IsAlphabeticPresentationForms", 0xfb00, 0xfb4f},
    {"IsArabicPresentationForms-A", 0xfb50, 0xfdff},
    {"IsVariationSelectors", 0xfe00, 0xfe0f},
    {"IsCombiningHalfMarks", 0xfe20, 0xfe2f},
    {"IsCJKCompatibilityForms", 0xfe30, 0xfe4f},
    {"IsSmallFormVariants", 0xfe50, 0xfe6f},
    {"IsArabicPresentationForms-B", 0xfe70, 0xfeff},
    {"IsHalfwidthandFullwidthForms", 0xff00, 0xffef},
    {"IsSpecials", 0xfff0, 0xffff},
};

struct reader {
	struct translation *t;
	struct slice rest;
	struct buf *out;
	unsigned int options, depth;
};

static void read_alternatives(struct reader *);

static void
refuse_regex(struct reader *r, const char *why)
{
	if (r->t->why == NULL)
		r->t->why = why;
}

static bool
has_more(const struct reader *r)
{
	return r->rest.n > 0 && r->t->why == NULL &&
	       (r->t->stops_at == 0 || r->t->text.n < r->t->stops_at);
}

static bool
is_among(char c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

/* How many bytes at the start of a text are of the set. */
static size_t
span(struct slice s, const char *set)
{
	size_t n = 0;

	while (n < s.n && is_among(s.p[n], set))
		n++;
	return n;
}

static bool
skip_if(struct reader *r, const char *text)
{
	if (!slice_starts(r->rest, text))
		return false;
	r->rest = slice_from(r->rest, strlen(text));
	return true;
}

/* Copy this many bytes, or all that are left. */
static void
copy(struct reader *r, size_t n)
{
	if (n > r->rest.n)
		n = r->rest.n;
	buf_add(r->out, r->rest.p, n);
	r->rest = slice_from(r->rest, n);
}

static bool
copy_if(struct reader *r, const char *text)
{
	if (!skip_if(r, text))
		return false;
	buf_add_str(r->out, text);
	return true;
}

/* Copy a name, and the sign that closes it. */
static void
copy_name(struct reader *r, const char *closing)
{
	copy(r, span(r->rest, NAME "+-&^:="));
	if (!copy_if(r, closing))
		refuse_regex(r, "a name is malformed");
}

/* Copy a character so that it stands for itself, within a class or outside. */
static void
copy_literal(struct reader *r)
{
	if (is_among(*r->rest.p, "\\^$.[]|()?*+{}-:="))
		buf_add_char(r->out, '\\');
	copy(r, 1);
	while (r->rest.n > 0 && (*r->rest.p & 0xc0) == 0x80)
		copy(r, 1);
}

/* PCRE2 accepts no surrogate as the end of a range. */
static void
add_range(struct buf *b, uint32_t first, uint32_t last)
{
	buf_printf(b, "\\N{U+%x}-\\N{U+%x}", first,
	    last == LAST_SURROGATE ? FIRST_SURROGATE - 1 : last);
}

static const struct unicode_block *
find_unicode_block(struct slice name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(blocks); i++)
		if (slice_is(name, blocks[i].name))
			return &blocks[i];
	return NULL;
}

/* After \p or \P: add the members of a category or of a block. */
static void
read_property(struct reader *r, bool is_negated)
{
	const struct unicode_block *block;
	struct slice rest;

	if (!slice_starts(r->rest, "{Is")) {
		buf_add_str(r->out, is_negated ? "\\P" : "\\p");
		if (copy_if(r, "{"))
			copy_name(r, "}");
		else if (span(r->rest, NAME) > 0)
			copy(r, 1);
		else
			refuse_regex(r, "a name is malformed");
		return;
	}
	rest = slice_from(r->rest, 1);
	block = find_unicode_block(slice_take(&rest, '}'));
	if (block == NULL || slice_find(r->rest, '}') == r->rest.n) {
		refuse_regex(r, "unknown block of Unicode");
		return;
	}
	r->rest = rest;
	if (!is_negated)
		add_range(r->out, block->first, block->last);
	if (is_negated && block->first > 0)
		add_range(r->out, 0, block->first - 1);
	if (is_negated && block->last < LAST_CHARACTER)
		add_range(r->out, block->last + 1, LAST_CHARACTER);
}

static bool
begins_set(struct slice s)
{
	return s.n >= 2 && s.p[0] == '\\' && is_among(s.p[1], "wWdDsSpP");
}

/* Add the members of an escape that stands for many characters. */
static void
read_set(struct reader *r)
{
	if (skip_if(r, "\\w"))
		buf_add_str(r->out, WORD);
	else if (skip_if(r, "\\W"))
		buf_add_str(r->out, NOT_WORD);
	else if (skip_if(r, "\\p"))
		read_property(r, false);
	else if (skip_if(r, "\\P"))
		read_property(r, true);
	else
		copy(r, 2);
}

static void
copy_digits(struct reader *r, const char *digits, size_t max)
{
	size_t n = span(r->rest, digits);

	copy(r, MIN(n, max));
}

/* An escape that means the same within a class and outside. */
static void
read_escape(struct reader *r)
{
	if (skip_if(r, "\\v")) /* for PCRE2, any end of a line */
		buf_add_str(r->out, "\\x0b");
	else if (copy_if(r, "\\x"))
		copy_digits(r, HEX_DIGITS, 2);
	else if (copy_if(r, "\\u"))
		copy_digits(r, HEX_DIGITS, 4);
	else if (copy_if(r, "\\c"))
		copy(r, 1);
	else if (skip_if(r, "\\Q") || skip_if(r, "\\E") || skip_if(r, "\\g"))
		refuse_regex(r, "unknown escape");
	else
		copy(r, 2);
}

/* The length of what PCRE2 has for a set, such as [:alpha:]; 0: it is none. */
static size_t
posix_length(struct slice s)
{
	size_t n;

	if (!slice_starts(s, "[:"))
		return 0;
	n = 2 + span(slice_from(s, 2), LOWER "^");
	return n > 2 && slice_starts(slice_from(s, n), ":]") ? n + 2 : 0;
}

static void
read_character(struct reader *r)
{
	if (*r->rest.p == '\\')
		read_escape(r);
	else
		copy_literal(r);
}

/* A hyphen after a set stands for itself. */
static void
read_member(struct reader *r)
{
	if (begins_set(r->rest)) {
		read_set(r);
		return;
	}
	if (posix_length(r->rest) > 0) {
		copy(r, posix_length(r->rest));
		return;
	}
	read_character(r);
	if (r->rest.n < 2 || *r->rest.p != '-' || is_among(r->rest.p[1], "[]"))
		return;
	copy(r, 1);
	if (begins_set(r->rest))
		refuse_regex(r, "a range ends with a class");
	else
		read_character(r);
}

/* After the [.  [a-z-[aeiou]] becomes (?:[a-z](?<![aeiou])). */
static void
read_class(struct reader *r)
{
	struct buf members = {0}, *out = r->out;
	bool subtracts;

	r->out = &members;
	copy_if(r, "^");
	if (has_more(r))
		read_member(r);
	while (has_more(r) && *r->rest.p != ']' && !slice_starts(r->rest, "-["))
		read_member(r);
	r->out = out;
	if (members.n > MAX_CLASS)
		refuse_regex(r, "a class is too long");
	subtracts = skip_if(r, "-[");
	buf_add_str(out, subtracts ? "(?:[" : "[");
	buf_add_slice(out, buf_slice(&members));
	buf_add_char(out, ']');
	buf_fini_part(&members, out);
	if (subtracts && ++r->depth > MAX_DEPTH) {
		refuse_regex(r, "classes are nested too deeply");
	} else if (subtracts) {
		buf_add_str(out, "(?<!");
		read_class(r);
		buf_add_str(out, "))");
		r->depth--;
	}
	if (!skip_if(r, "]"))
		refuse_regex(r, "a class lacks its closing ]");
}

static void
add_options(struct buf *b, unsigned int options)
{
	size_t i;

	buf_add_str(b, "(?^");
	for (i = 1; OPTION_LETTERS[i] != '\0'; i++)
		if ((options >> i & 1) != 0)
			buf_add_char(b, OPTION_LETTERS[i]);
}

/* After the (? of (?i-x) or (?i-x:, up to the last sign. */
static void
read_options(struct reader *r)
{
	bool sets = true;
	unsigned int bit;

	for (; span(r->rest, OPTION_LETTERS "+-") > 0;
	     r->rest = slice_from(r->rest, 1)) {
		if (is_among(*r->rest.p, "+-")) {
			sets = *r->rest.p == '+';
			continue;
		}
		bit = 1u << slice_find(slice_str(OPTION_LETTERS), *r->rest.p);
		r->options = sets ? r->options | bit : r->options & ~bit;
	}
	add_options(r->out, r->options);
}

/* What a group has after its head, and its end if it has one. */
static void
read_contents(struct reader *r)
{
	read_alternatives(r);
	copy_if(r, ")");
}

static void
split_lookbehind(struct reader *r, bool is_negated)
{
	struct buf own = {0}, *out = r->out;
	struct translation *t = r->t;

	r->out = &own;
	add_options(&own, r->options);
	buf_add_char(&own, ':');
	read_contents(r);
	buf_printf(&own, "(?C%d)", DOTNET_END_CALLOUT);
	r->out = out;
	if (t->nlookbehinds == DOTNET_MAX_LOOKBEHINDS) {
		refuse_regex(r, "there are too many lookbehinds");
		buf_fini(&own);
		return;
	}
	buf_printf(out, "(?:(?C%zu))", 2 * t->nlookbehinds + 1 + is_negated);
	buf_fail_with(out, &own);
	t->lookbehinds[t->nlookbehinds++] = own;
}

/* Copy the head of a group that has a name.  False: it is none. */
static bool
copy_named_head(struct reader *r)
{
	if (copy_if(r, "(?<") || copy_if(r, "(?P<"))
		copy_name(r, ">");
	else if (copy_if(r, "(?'"))
		copy_name(r, "'");
	else
		return false;
	return true;
}

static bool
copy_plain_head(struct reader *r)
{
	static const char *const heads[] = {
	    "(?:", "(?=", "(?!", "(?>", "(?<=", "(?<!"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(heads); i++)
		if (copy_if(r, heads[i]))
			return true;
	return copy_named_head(r) ||
	       (!slice_starts(r->rest, "(?") && copy_if(r, "("));
}

static void read_group(struct reader *);

/* After the (? of (?(1)yes|no) or (?(?=a)yes|no). */
static void
read_condition(struct reader *r)
{
	if (slice_starts(r->rest, "(?")) {
		read_group(r);
	} else {
		copy(r, 1);
		copy_name(r, ")");
	}
}

/* False: it is no group, but sets options for the rest of the one around it. */
static bool
read_by_head(struct reader *r)
{
	if (r->t->splits && skip_if(r, "(?<=")) {
		split_lookbehind(r, false);
	} else if (r->t->splits && skip_if(r, "(?<!")) {
		split_lookbehind(r, true);
	} else if (copy_plain_head(r)) {
		read_contents(r);
	} else if (copy_if(r, "(?P=")) {
		copy_name(r, ")");
	} else if (slice_starts(r->rest, "(?(")) {
		copy(r, 2);
		read_condition(r);
		read_contents(r);
	} else {
		skip_if(r, "(?");
		read_options(r);
		if (copy_if(r, ")"))
			return false;
		if (!copy_if(r, ":"))
			refuse_regex(r, "unknown kind of group");
		read_contents(r);
	}
	return true;
}

static void
read_group(struct reader *r)
{
	unsigned int options = r->options;

	if (++r->depth > MAX_DEPTH)
		refuse_regex(r, "groups are nested too deeply");
	else if (read_by_head(r))
		r->options = options;
	r->depth--;
}

/* Pass comments, and blanks if they are to be ignored. */
static void
skip_comments(struct reader *r)
{
	bool ignores = (r->options & IGNORES_BLANKS) != 0;

	for (;;) {
		if (slice_starts(r->rest, "(?#") &&
		    slice_find(r->rest, ')') < r->rest.n)
			slice_take(&r->rest, ')');
		else if (ignores && slice_starts(r->rest, "#"))
			slice_take(&r->rest, '\n');
		else if (ignores && span(r->rest, " \t\n\f\r") > 0)
			r->rest =
			    slice_from(r->rest, span(r->rest, " \t\n\f\r"));
		else
			return;
	}
}

/* 0: the text begins with none.  A brace that begins none is a character. */
static size_t
quantifier_length(struct slice s)
{
	size_t n = 1;

	if (s.n == 0 || !is_among(*s.p, "*+?{"))
		return 0;
	if (*s.p == '{') {
		n += span(slice_from(s, n), DIGITS);
		if (n > 1 && slice_starts(slice_from(s, n), ","))
			n += 1 + span(slice_from(s, n + 1), DIGITS);
		if (n == 1 || !slice_starts(slice_from(s, n), "}"))
			return 0;
		n++;
	}
	return n + (n < s.n && is_among(s.p[n], "?+"));
}

/* After the \Q that Java's Pattern.quote() writes. */
static void
read_quoted(struct reader *r)
{
	while (has_more(r) && !skip_if(r, "\\E"))
		copy_literal(r);
}

/* False: the text does not begin with a choice of one character. */
static bool
read_choice(struct reader *r)
{
	if (skip_if(r, "[")) {
		read_class(r);
	} else if (begins_set(r->rest)) {
		buf_add_char(r->out, '[');
		read_set(r);
		buf_add_char(r->out, ']');
	} else {
		return copy_if(r, ".");
	}
	return true;
}

static void
read_item(struct reader *r)
{
	if (quantifier_length(r->rest) > 0) {
		copy(r, quantifier_length(r->rest));
		buf_add_str(r->out, STEP);
	} else if (*r->rest.p == '(') {
		read_group(r);
	} else if (skip_if(r, "\\b")) {
		buf_add_str(r->out, BOUNDARY);
	} else if (skip_if(r, "\\B")) {
		buf_add_str(r->out, NOT_BOUNDARY);
	} else if (skip_if(r, "\\Q")) {
		read_quoted(r);
	} else if (!copy_if(r, "^") && !copy_if(r, "$") && !read_choice(r)) {
		read_character(r);
	}
}

/*
 * A match may begin anywhere, so .+Paid matches what .Paid does, and .*Paid
 * what Paid does.  The long forms would go over the text from each character.
 */
static void
shorten_first_run(struct reader *r)
{
	size_t before = r->out->n, n;

	skip_comments(r);
	if (!read_choice(r))
		return;
	n = quantifier_length(r->rest);
	if (n == 0 || !is_among(*r->rest.p, "*+") ||
	    (n == 2 && r->rest.p[1] == '+') ||
	    quantifier_length(slice_from(r->rest, n)) > 0)
		return;
	if (*r->rest.p == '*')
		r->out->n = before;
	r->rest = slice_from(r->rest, n);
}

/* Up to a ) or the end. */
static void
read_alternatives(struct reader *r)
{
	do {
		buf_add_str(r->out, STEP);
		if (r->depth == 0)
			shorten_first_run(r);
		for (skip_comments(r);
		     has_more(r) && !is_among(*r->rest.p, "|)");
		     skip_comments(r))
			read_item(r);
	} while (has_more(r) && copy_if(r, "|"));
}

bool
dotnet_syntax_translate(struct translation *t, struct slice regex)
{
	struct reader r = {.t = t, .rest = regex, .out = &t->text};

	read_alternatives(&r);
	if (has_more(&r))
		refuse_regex(&r, "a ) closes nothing");
	if (buf_failed(&t->text))
		refuse_regex(&r, "the server is out of memory");
	t->at = regex.n - r.rest.n;
	return t->why == NULL;
}

void
translation_fini(struct translation *t)
{
	buf_fini(&t->text);
	while (t->nlookbehinds > 0)
		buf_fini(&t->lookbehinds[--t->nlookbehinds]);
}
