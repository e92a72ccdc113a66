#include "config.h"

#include <ctype.h>
#include <strings.h>

#include "lib/array_size.h"
#include "store/connectors/section_line.h"
#include "store/connectors/sql_mapping.h"

static bool
starts_in_any_case(struct slice text, const char *prefix)
{
	return text.n >= strlen(prefix) &&
	       strncasecmp(text.p, prefix, strlen(prefix)) == 0;
}

static bool
is_in_any_case(struct slice text, const char *word)
{
	return text.n == strlen(word) && starts_in_any_case(text, word);
}

static bool
has_any_of(struct slice text, const char *characters)
{
	while (*characters != '\0' && slice_find(text, *characters) == text.n)
		characters++;
	return *characters != '\0';
}

bool
section_line_read(struct slice comment, struct slice *types)
{
	if (!slice_starts(comment, "--"))
		return false;
	comment = slice_trim(slice_from(comment, 2));
	if (!starts_in_any_case(comment, "on:"))
		return false;
	*types = slice_trim(slice_from(comment, 3));
	return true;
}

static struct slice
without_marks(struct slice comment)
{
	if (slice_starts(comment, "/*"))
		comment.n -= 2;
	while (comment.n > 0 && strchr("-/*# \t\r\n", *comment.p) != NULL)
		comment = slice_from(comment, 1);
	return slice_trim(comment);
}

/* "order-paid, order-settled" is; "conflict, do nothing" is prose. */
static bool
is_list_of_names(struct slice rest, size_t max_words)
{
	const bool is_single = slice_find(rest, ',') == rest.n;
	struct slice name;
	size_t words;

	if (rest.n == 0 || starts_in_any_case(rest, "conflict") ||
	    starts_in_any_case(rest, "delete ") ||
	    starts_in_any_case(rest, "update ") || rest.p[rest.n - 1] == '.')
		return false;
	while (rest.p != NULL) {
		name = slice_trim(slice_take(&rest, ','));
		for (words = 0; name.p != NULL; words++)
			slice_take(&name, ' ');
		if (words > (is_single ? max_words : 1))
			return false;
	}
	return true;
}

bool
section_line_is_mistyped(struct slice comment, bool is_in_statement)
{
	static const char *const synonyms[] = {"no", "when", "upon"};
	struct slice rest = without_marks(comment), word = slice(rest.p, 0);
	size_t i;

	while (word.n < rest.n && isalpha((unsigned char)rest.p[word.n]))
		word.n++;
	rest = slice_from(rest, word.n);
	if (is_in_any_case(word, "on") && rest.n > 0) {
		if (strchr(":;=", *slice_trim(rest).p) != NULL)
			return true;
		/* Chinese and Japanese keyboards type a wide colon. */
		return slice_starts(rest, "\xef\xbc\x9a") ||
		       (slice_is_blank_at(rest, 0) &&
			   is_list_of_names(
			       slice_trim(rest), is_in_statement ? 1 : 2));
	}
	for (i = 0; i < ARRAY_SIZE(synonyms); i++)
		if (is_in_any_case(word, synonyms[i]))
			return !is_in_statement && slice_starts(rest, ":") &&
			       is_list_of_names(
				   slice_trim(slice_from(rest, 1)), 1);
	return false;
}

/* "order placed" is one type, but "order-paid OrderSettled" looks like two. */
static bool
lacks_comma(struct slice type)
{
	struct slice word;
	size_t i;

	if (slice_find(type, ' ') == type.n)
		return false;
	while (type.p != NULL) {
		word = slice_take(&type, ' ');
		for (i = 1; i < word.n && strchr("-_.", word.p[i]) == NULL &&
			    !(isupper((unsigned char)word.p[i]) &&
				islower((unsigned char)word.p[i - 1]));)
			i++;
		if (i == word.n)
			return false;
	}
	return true;
}

static const char *
find_mistake_in(struct slice type)
{
	if (type.n == 0)
		return "A comma must stand between two event types.";
	if (memmem(type.p, type.n, " --", 3) != NULL ||
	    memmem(type.p, type.n, "/*", 2) != NULL ||
	    strchr(";:", type.p[type.n - 1]) != NULL)
		return "Nothing may follow the event types; put a comment on "
		       "a line of its own.";
	if (has_any_of(slice(type.p, 1), "\"'`[({<:") ||
	    slice_starts(type, "\xe2\x80"))
		return "Write each event type without quotes or brackets.";
	if (has_any_of(type, ";|") || lacks_comma(type) ||
	    memmem(type.p, type.n, " or ", 4) != NULL)
		return "Separate event types by commas.";
	if (type.n > 1 && has_any_of(type, "*"))
		return "An event type is not a pattern. List the types, with "
		       "commas, or write * for all.";
	if (is_in_any_case(type, "$any") || is_in_any_case(type, "$all"))
		return "Write * for all event types.";
	if (starts_in_any_case(type, "$field") &&
	    !slice_is(type, SQL_ON_FIELDS))
		return "Write " SQL_ON_FIELDS
		       " for an event that has lost fields.";
	if ((starts_in_any_case(type, "$del") ||
		starts_in_any_case(type, "$eras")) &&
	    !slice_is(type, SQL_ON_DELETED) && !slice_is(type, SQL_ON_ERASED) &&
	    !slice_starts(type, "$Erasure"))
		return "Write " SQL_ON_DELETED
		       " for a stream that is deleted, and " SQL_ON_ERASED
		       " for an event that is erased.";
	return NULL;
}

const char *
section_line_find_mistake(struct slice types)
{
	const char *mistake = NULL;

	while (types.p != NULL && mistake == NULL)
		mistake = find_mistake_in(slice_trim(slice_take(&types, ',')));
	return mistake;
}
