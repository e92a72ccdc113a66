#include "config.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/object.h"
#include "lib/spelling.h"
#include "store/index/user/definition.h"
#include "store/index/user/record.h"

#define TYPE_PREFIX      "INDEX_FIELD_TYPE_"
#define DIGITS           "0123456789"
#define MAX_SAFE_INTEGER ((UINT64_C(1) << 53) - 1)

static const char *const type_names[] = {[FIELD_STRING] = TYPE_PREFIX "STRING",
    [FIELD_DOUBLE] = TYPE_PREFIX "DOUBLE",
    [FIELD_INT32] = TYPE_PREFIX "INT_32",
    [FIELD_INT64] = TYPE_PREFIX "INT_64"};

static bool
is_spelled_like(const char *a, const char *b)
{
	char first[SPELLING_SIZE], second[SPELLING_SIZE];

	spelling_fold(first, slice_str(a));
	spelling_fold(second, slice_str(b));
	return strcmp(first, second) == 0;
}

json_t *
user_index_member(json_t *object, const char *wanted)
{
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
		if (is_spelled_like(name, wanted) && !json_is_null(value))
			return value;
	return NULL;
}

static const char *
text_member(json_t *object, const char *name)
{
	const char *text = json_string_value(user_index_member(object, name));

	return text != NULL ? text : "";
}

const char *
user_index_check_name(struct slice name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789_-";
	size_t n = 0;

	while (
	    n < name.n && memchr(allowed, name.p[n], strlen(allowed)) != NULL)
		n++;
	if (n > 0 && n == name.n && n <= USER_INDEX_MAX_NAME)
		return NULL;
	return "The name of an index or a field must be 1 to 900 lowercase "
	       "letters, digits, underscores and dashes.";
}

/* By its number or its name, which need not have the prefix.  0: unknown. */
static enum field_type
read_type(json_t *field)
{
	const char *name = text_member(field, "type");
	enum field_type t;

	for (t = FIELD_STRING; t < ARRAY_SIZE(type_names); t++)
		if (type_names[t] != NULL &&
		    (json_integer_value(user_index_member(field, "type")) ==
			    t ||
			is_spelled_like(name, type_names[t]) ||
			is_spelled_like(
			    name, type_names[t] + strlen(TYPE_PREFIX))))
			return t;
	return 0;
}

static struct js_function *
compile_member(struct user_index *x, const json_t *object, const char *name)
{
	struct js_function *f = js_compile(
	    slice_str(object_text(object, name)), index_record_inputs);

	x->is_compiled = x->is_compiled && f != NULL;
	return f;
}

static const char *
add_field(struct user_index *x, json_t *given)
{
	struct index_field *f = &x->fields[x->nfields], *other;
	json_t *field;

	if ((f->type = read_type(given)) == 0)
		return "A field's type must be " TYPE_PREFIX
		       "STRING, _DOUBLE, _INT_32 or _INT_64.";
	if (*text_member(given, "selector") == '\0')
		return "A field needs a selector, such as \"rec => "
		       "rec.value.country\".";
	field = json_pack("{ss ss ss so*}", "name", text_member(given, "name"),
	    "selector", text_member(given, "selector"), "type",
	    type_names[f->type], "optimizeLookups",
	    json_is_true(user_index_member(given, "optimizelookups"))
		? json_true()
		: NULL);
	json_array_append_new(json_object_get(x->definition, "fields"), field);
	f->name = slice_str(object_text(field, "name"));
	f->selector = compile_member(x, field, "selector");
	x->nfields++;
	for (other = x->fields; other < f; other++)
		if (slice_eq(other->name, f->name))
			return "Two fields have the same name.";
	return user_index_check_name(f->name);
}

static const char *
check_shape(const json_t *filter, const json_t *fields)
{
	size_t i, bytes = json_string_length(filter);

	if ((filter != NULL && !json_is_string(filter)) ||
	    (fields != NULL && !json_is_array(fields)))
		return "\"filter\" must be a string, and \"fields\" an array.";
	if (bytes == 0 && json_array_size(fields) == 0)
		return "An index needs a \"filter\", or \"fields\", or both.";
	if (json_array_size(fields) > USER_INDEX_MAX_FIELDS)
		return "An index can have up to 64 fields.";
	for (i = 0; i < json_array_size(fields); i++)
		bytes +=
		    strlen(text_member(json_array_get(fields, i), "selector"));
	return bytes > USER_INDEX_MAX_SOURCE
		   ? "The functions of an index can total at most 64 KiB."
		   : NULL;
}

const char *
user_index_init(struct user_index *x, json_t *given)
{
	const json_t *fields = user_index_member(given, "fields");
	const char *why =
	    check_shape(user_index_member(given, "filter"), fields);

	*x = (struct user_index){.is_compiled = true};
	if (why != NULL)
		return why;
	x->definition =
	    json_pack("{ss ss s[]}", "name", text_member(given, "name"),
		"filter", text_member(given, "filter"), "fields");
	x->name = slice_str(object_text(x->definition, "name"));
	x->fields = xcalloc(json_array_size(fields) + 1, sizeof(*x->fields));
	if (!object_has_text(x->definition, "filter", ""))
		x->filter = compile_member(x, x->definition, "filter");
	why = user_index_check_name(x->name);
	while (why == NULL && x->nfields < json_array_size(fields))
		why = add_field(x, json_array_get(fields, x->nfields));
	return why;
}

static bool
is_equality(const char *text)
{
	return (text[0] == '=' || text[0] == '!') && text[1] == '=';
}

static bool
follows_equality(const char *source, const char *at)
{
	while (at > source && strchr(" -", at[-1]) != NULL)
		at--;
	return at - source >= 2 && is_equality(at - 2);
}

/* Digits behind it belong to a name or a fraction. */
static bool
continues_word(char c)
{
	return isalpha((unsigned char)c) || strchr("._$", c) != NULL;
}

static bool
compares_long_literal(const char *source)
{
	const char *at = source, *end;

	for (; *(at += strcspn(at, DIGITS)) != '\0'; at = end) {
		end = at + strspn(at, DIGITS);
		if (strtoull(at, NULL, 10) > MAX_SAFE_INTEGER && *end != 'n' &&
		    (at == source || !continues_word(at[-1])) &&
		    (follows_equality(source, at) ||
			is_equality(end + strspn(end, " "))))
			return true;
	}
	return false;
}

const char *
user_index_check_literals(const struct user_index *x)
{
	const json_t *fields = json_object_get(x->definition, "fields");
	bool compares =
	    compares_long_literal(object_text(x->definition, "filter"));
	size_t i;

	for (i = 0; i < x->nfields && !compares; i++)
		compares = compares_long_literal(
		    object_text(json_array_get(fields, i), "selector"));
	return compares ? "JavaScript rounds integers from 2^53 on, so this "
			  "comparison would match other numbers too. Make the "
			  "number a field of type " TYPE_PREFIX "INT_64, and "
			  "read the index by its value."
			: NULL;
}

void
user_index_fini(struct user_index *x)
{
	while (x->nfields > 0)
		js_function_free(&x->fields[--x->nfields].selector);
	js_function_free(&x->filter);
	free(x->fields);
	json_decref(x->definition);
	json_decref(x->roles);
	own_rights_fini(&x->rights);
	*x = (struct user_index){.definition = NULL};
}
