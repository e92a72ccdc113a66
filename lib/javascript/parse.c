/*
 * parse - js_compile().  Whatever it is not sure of, it leaves to an engine.
 */
#include "config.h"

#include <ctype.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/javascript/syntax_tree.h"

#define MAX_DEPTH 32

/* What a value may inherit, depending on its type and the engine's version. */
static const char inherited[] =
    "anchor at big blink bold charAt charCodeAt codePointAt concat constructor "
    "copyWithin endsWith entries every fill filter find findIndex findLast "
    "findLastIndex fixed flat flatMap fontcolor fontsize forEach "
    "hasOwnProperty includes indexOf isPrototypeOf isWellFormed italics join "
    "keys lastIndexOf link localeCompare map match matchAll normalize padEnd "
    "padStart pop propertyIsEnumerable push reduce reduceRight repeat replace "
    "replaceAll reverse search shift slice small some sort splice split "
    "startsWith strike sub substr substring sup toExponential toFixed "
    "toLocaleLowerCase toLocaleString toLocaleUpperCase toLowerCase "
    "toPrecision toReversed toSorted toSpliced toString toUpperCase "
    "toWellFormed trim trimEnd trimLeft trimRight trimStart unshift valueOf "
    "values with";

static const char reserved[] =
    "arguments async await break case catch class const continue debugger "
    "default delete do else enum eval export extends false finally for "
    "function if implements import in instanceof interface let new null "
    "package private protected public return skip static super switch this "
    "throw true try typeof undefined var void while with yield";

/* After a failure, nothing more is consumed, and nodes are still returned. */
struct parser {
	struct slice rest, parameter;
	const char *const *inputs;
	struct js_function *function;
	unsigned int depth;
	bool has_failed;
};

static void
require(struct parser *p, bool condition)
{
	if (condition)
		return;
	p->has_failed = true;
	p->rest.n = 0;
}

static bool
is_listed(const char *words, struct slice word)
{
	struct slice rest = slice_str(words);

	while (rest.n > 0)
		if (slice_eq(slice_take(&rest, ' '), word))
			return true;
	return false;
}

static bool
is_among(const char *characters, struct slice s, size_t i)
{
	return i < s.n && s.p[i] != '\0' && strchr(characters, s.p[i]) != NULL;
}

static struct slice
take_while(struct parser *p, const char *characters)
{
	struct slice taken = {p->rest.p, 0};

	while (is_among(characters, p->rest, taken.n))
		taken.n++;
	p->rest = slice_from(p->rest, taken.n);
	return taken;
}

static bool
is_next(struct parser *p, const char *token)
{
	take_while(p, " \t\r\n");
	return slice_starts(p->rest, token);
}

static bool
accept_token(struct parser *p, const char *token)
{
	if (!is_next(p, token))
		return false;
	p->rest = slice_from(p->rest, strlen(token));
	return true;
}

static void
require_same_line(struct parser *p)
{
	take_while(p, " \t");
	require(p, !is_among("\r\n", p->rest, 0));
}

static struct slice
take_name(struct parser *p)
{
	struct slice name;

	take_while(p, " \t\r\n");
	name = take_while(p, "abcdefghijklmnopqrstuvwxyz0123456789_$"
			     "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
	require(p, name.n > 0 && !isdigit((unsigned char)*name.p));
	return name;
}

static struct js_node *
new_node(struct parser *p, enum js_operation op, struct js_node *operands)
{
	struct js_node *node = xmalloc(sizeof(*node));

	*node = (struct js_node){.operation = op,
	    .operands = operands,
	    .older = p->function->newest};
	return p->function->newest = node;
}

/* The length of the escape at s[i]; 0: js_unescape() does not take it. */
static size_t
measure_escape(struct slice s, size_t i)
{
	size_t n = 2;

	if (!is_among("u", s, i + 1))
		return is_among("\"'\\/bfnrt", s, i + 1) ? n : 0;
	while (n < 6 && is_among("0123456789abcdefABCDEF", s, i + n))
		n++;
	return n == 6 ? n : 0;
}

static bool
is_string_next(struct parser *p)
{
	return is_next(p, "'") || is_next(p, "\"");
}

static struct js_value
take_string(struct parser *p)
{
	struct js_value v = {.kind = JS_STRING, .text = {"", 0}};
	struct slice s;
	size_t i, n = 1;

	require(p, is_string_next(p));
	s = p->rest;
	for (i = 1; i < s.n && s.p[i] != *s.p && n > 0; i += n)
		n = s.p[i] == '\\' ? measure_escape(s, i)
				   : (unsigned char)s.p[i] >= ' ';
	if (i < s.n && n > 0) {
		v = js_unescape(slice(s.p + 1, i - 1));
		p->rest = slice_from(s, i + 1);
	}
	require(p, i < s.n && n > 0 && !js_has_failed(&v));
	return v;
}

static struct js_value
take_word(struct parser *p)
{
	const struct slice word = take_name(p);

	if (slice_is(word, "skip"))
		return js_skip;
	if (is_listed("true false", word))
		return js_boolean(slice_is(word, "true"));
	require(p, is_listed("null undefined", word));
	return (struct js_value){
	    .kind = slice_is(word, "null") ? JS_NULL : JS_UNDEFINED};
}

static struct js_node *
parse_literal(struct parser *p)
{
	struct js_node *node = new_node(p, OP_LITERAL, NULL);
	struct json_value number;

	if (is_string_next(p))
		node->value = take_string(p);
	else if (!is_among("-0123456789", p->rest, 0))
		node->value = take_word(p);
	else if (json_parse(&number, take_while(p, "+-.eE0123456789"), NULL))
		node->value = js_from_json(number);
	else
		require(p, false);
	require(p, !js_has_failed(&node->value));
	return node;
}

static struct js_value
take_subscript(struct parser *p)
{
	struct js_value name = {.kind = JS_STRING};

	if (is_string_next(p)) {
		name = take_string(p);
	} else {
		name.text = take_while(p, "0123456789");
		require(p, name.text.n == 1 ||
			       (name.text.n < 10 &&
				   is_among("123456789", name.text, 0)));
	}
	require(p, accept_token(p, "]"));
	return name;
}

static void
parse_call(struct parser *p, struct js_node *step)
{
	const struct slice name = step->value.text;

	require(p, is_listed("startsWith endsWith includes", name));
	step->operation = slice_is(name, "includes")   ? OP_INCLUDES
			  : slice_is(name, "endsWith") ? OP_ENDS_WITH
						       : OP_STARTS_WITH;
	js_fini(&step->value);
	step->value = take_string(p);
	require(p, accept_token(p, ")"));
}

/* json_says() confuses surrogates and U+FFFD, which begin with these bytes. */
static bool
is_plain_member(struct slice name)
{
	if (name.n == 0)
		return true;
	return !is_listed(inherited, name) && !slice_starts(name, "__") &&
	       memchr(name.p, 0xed, name.n) == NULL &&
	       memchr(name.p, 0xef, name.n) == NULL;
}

/* NULL: the path has ended. */
static struct js_node *
parse_step(struct parser *p)
{
	const bool is_optional = accept_token(p, "?."),
		   has_subscript = accept_token(p, "[");
	struct js_node *step;

	if (!is_optional && !has_subscript && !accept_token(p, "."))
		return NULL;
	step = new_node(p, OP_MEMBER, NULL);
	step->is_optional = is_optional;
	step->value =
	    has_subscript ? take_subscript(p) : js_string(take_name(p));
	if (accept_token(p, "("))
		parse_call(p, step);
	else
		require(p, is_plain_member(step->value.text));
	return step;
}

/* If the path starts with the steps of this input, drop those. */
static bool
bind_input(struct js_node *path, const char *input)
{
	struct slice rest = slice_str(input);
	struct js_node *step;

	for (step = path->operands; rest.n > 0; step = step->next)
		if (step == NULL || step->operation != OP_MEMBER ||
		    !slice_eq(step->value.text, slice_take(&rest, '.')))
			return false;
	path->operands = step;
	return true;
}

static struct js_node *
parse_path(struct parser *p)
{
	struct js_node *path = new_node(p, OP_PATH, NULL), **last;

	for (last = &path->operands; (*last = parse_step(p)) != NULL;)
		last = &(*last)->next;
	while (p->inputs[path->input] != NULL &&
	       !bind_input(path, p->inputs[path->input]))
		path->input++;
	require(p, p->inputs[path->input] != NULL);
	return path;
}

static struct js_node *parse_expression(struct parser *);

static struct js_node *
parse_one_of(struct parser *p)
{
	struct js_node *list = parse_literal(p), *last = list, *wanted;

	while (accept_token(p, ",") && !is_next(p, "]"))
		last = last->next = parse_literal(p);
	require(p, accept_token(p, "]") && accept_token(p, ".includes("));
	wanted = parse_expression(p);
	wanted->next = list;
	require(p, accept_token(p, ")"));
	return new_node(p, OP_ONE_OF, wanted);
}

static struct js_node *
parse_primary(struct parser *p)
{
	struct parser ahead = *p;
	struct js_node *inner;

	if (slice_eq(take_name(&ahead), p->parameter)) {
		*p = ahead;
		return parse_path(p);
	}
	if (accept_token(p, "["))
		return parse_one_of(p);
	if (!accept_token(p, "("))
		return parse_literal(p);
	inner = parse_expression(p);
	require(p, accept_token(p, ")"));
	return inner;
}

static struct js_node *
parse_negation(struct parser *p)
{
	if (!accept_token(p, "!"))
		return parse_primary(p);
	return new_node(p, OP_NOT,
	    accept_token(p, "!") ? new_node(p, OP_NOT, parse_primary(p))
				 : parse_primary(p));
}

static struct js_node *
parse_comparison(struct parser *p)
{
	static const struct {
		const char *token;
		enum js_operation operation;
	} all[] = {{"===", OP_IDENTICAL}, {"!==", OP_IDENTICAL},
	    {"==", OP_EQUAL}, {"!=", OP_EQUAL}, {"<=", OP_AT_MOST},
	    {">=", OP_AT_LEAST}, {"<", OP_LESS}, {">", OP_GREATER}};
	struct js_node *node = parse_negation(p);
	size_t i = 0;

	while (i < ARRAY_SIZE(all) && !accept_token(p, all[i].token))
		i++;
	if (i == ARRAY_SIZE(all))
		return node;
	node->next = parse_negation(p);
	node = new_node(p, all[i].operation, node);
	return *all[i].token == '!' ? new_node(p, OP_NOT, node) : node;
}

/* What follows the first operand of && || or ??, if anything does. */
static struct js_node *
parse_chain(struct parser *p, enum js_operation op, struct js_node *first)
{
	const char *token = op == OP_AND ? "&&" : op == OP_OR ? "||" : "??";
	struct js_node *last = first, *operand;

	while (accept_token(p, token)) {
		operand = parse_comparison(p);
		last = last->next =
		    op == OP_OR ? parse_chain(p, OP_AND, operand) : operand;
	}
	return last == first ? first : new_node(p, op, first);
}

/* JavaScript does not mix ?? with the other two. */
static struct js_node *
parse_expression(struct parser *p)
{
	struct js_node *node;

	require(p, ++p->depth <= MAX_DEPTH);
	node = parse_comparison(p);
	node = is_next(p, "??")
		   ? parse_chain(p, OP_COALESCE, node)
		   : parse_chain(p, OP_OR, parse_chain(p, OP_AND, node));
	if (accept_token(p, "?")) {
		node->next = parse_expression(p);
		require(p, accept_token(p, ":"));
		node->next->next = parse_expression(p);
		node = new_node(p, OP_CONDITIONAL, node);
	}
	p->depth--;
	return node;
}

static struct js_node *
parse_block(struct parser *p)
{
	struct js_node *result;

	require(p, accept_token(p, "{") && slice_is(take_name(p), "return"));
	require_same_line(p);
	result = parse_expression(p);
	accept_token(p, ";");
	require(p, accept_token(p, "}"));
	return result;
}

static struct js_node *
parse_function(struct parser *p)
{
	const bool is_arrow = !accept_token(p, "function"),
		   has_parentheses = accept_token(p, "(");

	p->parameter = take_name(p);
	require(p, !is_listed(reserved, p->parameter) &&
		       (has_parentheses ? accept_token(p, ")") : is_arrow));
	if (!is_arrow)
		return parse_block(p);
	require_same_line(p);
	require(p, accept_token(p, "=>"));
	return is_next(p, "{") ? parse_block(p) : parse_expression(p);
}

struct js_function *
js_compile(struct slice source, const char *const *inputs)
{
	struct js_function *f = xcalloc(1, sizeof(*f));
	struct parser p = {.rest = source, .inputs = inputs, .function = f};

	f->body = parse_function(&p);
	accept_token(&p, ";");
	take_while(&p, " \t\r\n");
	if (p.has_failed || p.rest.n > 0)
		js_function_free(&f);
	return f;
}

void
js_function_free(struct js_function **fp)
{
	struct js_function *f = *fp;
	struct js_node *node;

	while (f != NULL && (node = f->newest) != NULL) {
		f->newest = node->older;
		js_fini(&node->value);
		free(node);
	}
	free(f);
	*fp = NULL;
}
