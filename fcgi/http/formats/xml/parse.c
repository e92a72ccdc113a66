#include "config.h"

#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <libxml/SAX2.h>
#include <libxml/dict.h>
#include <libxml/parser.h>
#include <libxml/xmlerror.h>

#include "fcgi/http/formats/xml/parse.h"
#include "lib/encoding.h"

/*
 * The parser goes on after an error, though without callbacks: by giving it
 * this much at a time, it does not go far.
 */
#define PART_BYTES 16384

/*
 * libxml2 2.9 finds a name in time that grows with their number.  Its memory
 * for names grows by 1,024,000 bytes when about 341,000 are used.
 */
#define MAX_NAME_BYTES 1000000

#define STR(x)        #x
#define NUMBER_STR(x) STR(x)

struct line_column
xml_place(const struct xml_parse *p)
{
	return (struct line_column){(size_t)xmlSAX2GetLineNumber(p->parser),
	    (size_t)xmlSAX2GetColumnNumber(p->parser)};
}

enum err
xml_refuse(struct xml_parse *p, const char *fmt, ...)
{
	struct line_column at = xml_place(p);
	int n = snprintf(p->why, sizeof(p->why),
	    "Line %zu, column %zu: ", at.line, at.column);
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(p->why + n, sizeof(p->why) - (size_t)n, fmt, ap);
	va_end(ap);
	return ERR_INVALID;
}

static void
on_start(void *arg, const xmlChar *name, const xmlChar **atts)
{
	struct xml_parse *p = arg;

	if (p->e != ERR_OK)
		return;
	if (++p->depth > XML_MAX_DEPTH)
		p->e =
		    xml_refuse(p, "elements are nested deeper than %d levels.",
			XML_MAX_DEPTH);
	else
		p->e = p->handler->open(
		    p, (const char *)name, (const char *const *)atts);
}

static void
on_end(void *arg, const xmlChar *name)
{
	struct xml_parse *p = arg;

	(void)name;
	if (p->e != ERR_OK)
		return;
	p->e = p->handler->close(p);
	p->depth--;
}

static void
on_text(void *arg, const xmlChar *text, int n)
{
	struct xml_parse *p = arg;

	if (p->e == ERR_OK)
		p->e = p->handler->text(p, slice(text, (size_t)n), false);
}

static void
on_cdata(void *arg, const xmlChar *text, int n)
{
	struct xml_parse *p = arg;

	if (p->e == ERR_OK)
		p->e = p->handler->text(p, slice(text, (size_t)n), true);
}

/* check_text() lets none through; this is for what it may have overlooked. */
static void
on_document_type(void *arg, const xmlChar *name, const xmlChar *public_id,
    const xmlChar *system_id)
{
	struct xml_parse *p = arg;

	(void)name;
	(void)public_id;
	(void)system_id;
	if (p->e == ERR_OK)
		p->e = xml_refuse(
		    p, "a document type declaration is not allowed.");
}

/* The first line of a message, which quotes what was sent, in plain ASCII. */
static void
copy_message(char *out, size_t size, const char *message)
{
	size_t i;

	for (i = 0; i + 1 < size && message[i] != '\0' && message[i] != '\n';
	     i++)
		out[i] =
		    message[i] >= ' ' && message[i] <= '~' ? message[i] : '?';
	out[i] = '\0';
}

/* The parser's own words, or better ones. */
static const char *
fault_text(const struct xml_parse *p, const xmlError *fault)
{
	if (fault == NULL || fault->message == NULL)
		return "the XML is not well-formed";
	/* Beyond 10,000,000 bytes, for want of XML_PARSE_HUGE. */
	if (fault->code == XML_ERR_INTERNAL_ERROR)
		return "a tag, comment or section is too long";
	/* It speaks of extra content then, too. */
	if (fault->code == XML_ERR_DOCUMENT_END && p->depth > 0)
		return "the document ends before all elements are closed";
	return fault->message;
}

static void
on_error(void *arg, const char *fmt, ...)
{
	struct xml_parse *p = arg;
	const xmlError *fault = xmlCtxtGetLastError(p->parser);
	char message[120];

	(void)fmt;
	if (p->e != ERR_OK)
		return;
	if (fault != NULL && fault->code == XML_ERR_NO_MEMORY) {
		p->e = ERR_NO_MEMORY;
		return;
	}
	copy_message(message, sizeof(message), fault_text(p, fault));
	p->e = xml_refuse(p, "%s.", message);
}

/* No part may end within a character, which the parser could not read. */
static size_t
part_of(struct slice text)
{
	size_t n = PART_BYTES;

	if (text.n <= n)
		return text.n;
	while (((unsigned char)text.p[n] & 0xc0) == 0x80)
		n--;
	return n;
}

/*
 * An empty part ends the document.  If libxml2 2.9 cannot grow its buffer, it
 * stops without reporting an error, and still calls the document well-formed.
 */
static void
parse_part(struct xml_parse *p, struct slice part)
{
	int result = xmlParseChunk(p->parser, part.p, (int)part.n, part.n == 0);

	if (result != XML_ERR_OK && p->e == ERR_OK && p->parser->wellFormed)
		p->e = ERR_NO_MEMORY;
}

static void
parse_parts(struct xml_parse *p, struct slice text)
{
	size_t n;

	for (; p->e == ERR_OK && text.n > 0; text = slice_from(text, n)) {
		n = part_of(text);
		parse_part(p, slice(text.p, n));
		if (p->e == ERR_OK &&
		    xmlDictGetUsage(p->parser->dict) > MAX_NAME_BYTES)
			p->e = xml_refuse(p,
			    "too many different element and attribute "
			    "names; send fewer events at once.");
	}
	if (p->e == ERR_OK)
		parse_part(p, slice("", 0));
	if (p->e == ERR_OK && !p->parser->wellFormed)
		p->e = xml_refuse(p, "the XML is not well-formed.");
}

/*
 * SAX 1 gives names with their prefixes, and looks for no namespaces, which
 * would take time in the square of those declared.  The structure must not
 * have SAX 2's mark: with it Debian's 2.9.14 calls only SAX 2's functions.
 */
static xmlParserCtxtPtr
parser_new(struct xml_parse *p)
{
	xmlSAXHandler sax = {.initialized = 1,
	    .internalSubset = on_document_type,
	    .startElement = on_start,
	    .endElement = on_end,
	    .characters = on_text,
	    .ignorableWhitespace = on_text,
	    .cdataBlock = on_cdata,
	    .error = on_error,
	    .fatalError = on_error};
	xmlParserCtxtPtr parser =
	    xmlCreatePushParserCtxt(&sax, p, NULL, 0, NULL);

	if (parser != NULL)
		xmlCtxtUseOptions(
		    parser, XML_PARSE_NONET | XML_PARSE_IGNORE_ENC);
	return parser;
}

/* What is parsed may hold somebody's password. */
static void
wipe_and_free(void *p)
{
	if (p != NULL)
		explicit_bzero(p, malloc_usable_size(p));
	free(p);
}

static void *
realloc_wiped(void *p, size_t n)
{
	size_t had = p == NULL ? 0 : malloc_usable_size(p);
	void *to = malloc(n);

	if (to == NULL)
		return NULL;
	if (had > 0)
		memcpy(to, p, had < n ? had : n);
	wipe_and_free(p);
	return to;
}

void
xml_parse_init(void)
{
	xmlMemSetup(wipe_and_free, malloc, realloc_wiped, strdup);
	xmlInitParser();
}

struct scan {
	const char *p, *end;
	const char *why;
};

static struct slice
rest_of(const struct scan *s)
{
	return slice(s->p, (size_t)(s->end - s->p));
}

/* Go behind the next mark; to the end if there is none. */
static void
skip_past(struct scan *s, const char *mark)
{
	struct slice r = rest_of(s);
	const char *found = memmem(r.p, r.n, mark, strlen(mark));

	s->p = found == NULL ? s->end : found + strlen(mark);
}

static bool
refuse_scan(struct scan *s, const char *why)
{
	s->why = why;
	return false;
}

/* From behind the < to behind the >.  An attribute has a = of its own. */
static bool
scan_tag(struct scan *s)
{
	size_t attributes = 0;
	char c;

	while (s->p < s->end) {
		c = *s->p++;
		if (c == '>')
			return true;
		if (c == '<')
			return refuse_scan(
			    s, "a tag is not closed before the next <");
		if (c == '"' || c == '\'')
			skip_past(s, c == '"' ? "\"" : "'");
		else if (c == '=' && ++attributes > XML_MAX_ATTRIBUTES)
			return refuse_scan(
			    s, "an element may have at most " NUMBER_STR(
				   XML_MAX_ATTRIBUTES) " attributes");
	}
	return true;
}

static bool
scan_markup(struct scan *s)
{
	struct slice r = rest_of(s);

	if (slice_starts(r, "<!--")) {
		s->p += 4;
		skip_past(s, "-->");
	} else if (slice_starts(r, "<![CDATA[")) {
		skip_past(s, "]]>");
	} else if (slice_starts(r, "<!")) {
		return refuse_scan(
		    s, "a document type declaration is not allowed; remove it");
	} else if (slice_starts(r, "<?")) {
		skip_past(s, "?>");
	} else {
		s->p++;
		return scan_tag(s);
	}
	return true;
}

static void
skip_blanks(struct scan *s)
{
	while (s->p < s->end && strchr(" \t\r\n", *s->p) != NULL)
		s->p++;
}

/*
 * Text that begins with no <, such as JSON, is refused here: the parser would
 * call it an empty document.
 */
static bool
scan_start(struct scan *s)
{
	struct scan start = *s;

	skip_blanks(&start);
	if (slice_starts(rest_of(&start), "<"))
		return true;
	return refuse_scan(s, "XML must start with <");
}

/*
 * <?xml version="1.0" encoding="utf-8"?> is for the parser to check; here
 * only the name matters, which may stand in either kind of quotes.
 */
static bool
scan_declaration(struct scan *s)
{
	struct scan decl = *s, name;

	if (!slice_starts(rest_of(s), "<?xml"))
		return true;
	skip_past(&decl, "?>");
	name = (struct scan){s->p, decl.p, NULL};
	skip_past(&name, "encoding");
	skip_blanks(&name);
	if (slice_starts(rest_of(&name), "="))
		name.p++;
	skip_blanks(&name);
	if (name.p == name.end ||
	    (rest_of(&name).n > 6 && strncasecmp(name.p + 1, "utf-8", 5) == 0 &&
		name.p[6] == name.p[0]))
		return true;
	return refuse_scan(
	    s, "the XML declaration names another encoding; it must be UTF-8");
}

static bool
scan_bytes(struct scan *s)
{
	struct slice text = rest_of(s);
	const char *zero = text.n == 0 ? NULL : memchr(text.p, '\0', text.n);
	const char *why;
	size_t at;

	if ((why = encoding_error(text, &at)) != NULL) {
		s->p = text.p + at;
		return refuse_scan(s, why);
	}
	if (zero == NULL)
		return true;
	s->p = zero;
	return refuse_scan(s, "a NUL byte is not allowed");
}

static bool
scan_text(struct scan *s)
{
	const char *markup;

	if (!scan_bytes(s) || !scan_start(s) || !scan_declaration(s))
		return false;
	while ((markup = memchr(s->p, '<', rest_of(s).n)) != NULL) {
		s->p = markup;
		if (!scan_markup(s))
			return false;
	}
	return true;
}

/*
 * Refuse what is not given to libxml2, which in 2.9 takes time in the square of
 * an element's attributes, believes the encoding a document claims, and reads
 * document types.  What passes need not be well-formed for all that.
 */
static bool
check_text(struct xml_parse *p, struct slice text)
{
	const char *begin = text.n == 0 ? "" : text.p;
	struct scan s = {begin, begin + text.n, NULL};
	struct line_column at;

	if (scan_text(&s))
		return true;
	at = line_column_of(text, (size_t)(s.p - begin));
	snprintf(p->why, sizeof(p->why), "Line %zu, column %zu: %s.", at.line,
	    at.column, s.why);
	return false;
}

enum err
xml_parse(struct xml_parse *p, struct slice text)
{
	text = encoding_skip_bom(text);
	if (!check_text(p, text))
		return ERR_INVALID;
	if ((p->parser = parser_new(p)) == NULL)
		return ERR_NO_MEMORY;
	parse_parts(p, text);
	xmlFreeParserCtxt(p->parser);
	p->parser = NULL;
	return p->e;
}
