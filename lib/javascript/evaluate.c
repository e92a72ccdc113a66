/*
 * evaluate - js_call().
 */
#include "config.h"

#include "lib/javascript/syntax_tree.h"

const struct js_value js_skip = {.kind = JS_OBJECT, .text = {"{}", 2}};

struct argument {
	js_input_f *get;
	void *arg;
};

static struct js_value evaluate(
    const struct js_node *, const struct argument *);

static void
replace_value(struct js_value *v, struct js_value by)
{
	js_fini(v);
	*v = by;
}

static struct js_value
search_array(struct slice json, const struct js_value *wanted)
{
	struct js_value v = js_boolean(false);
	struct json_value element;
	struct json_iter it;

	json_iter_init(&it, (struct json_value){JSON_KIND_ARRAY, json});
	while (!js_is_truthy(&v) && json_iter_next(&it, &element)) {
		v = js_from_json(element);
		if (js_has_failed(&v))
			break;
		replace_value(&v, js_boolean(js_is_identical(&v, wanted)));
	}
	return v;
}

static struct js_value
take_step(const struct js_node *step, const struct js_value *v)
{
	const struct slice all = v->text, part = step->value.text;

	if (step->operation == OP_MEMBER)
		return js_member(v, part);
	if (step->operation == OP_INCLUDES && v->kind == JS_ARRAY)
		return search_array(all, &step->value);
	if (v->kind != JS_STRING)
		return (struct js_value){.kind = JS_THROWN};
	if (part.n == 0 || part.n > all.n)
		return js_boolean(part.n == 0);
	if (step->operation == OP_INCLUDES)
		return js_boolean(memmem(all.p, all.n, part.p, part.n) != NULL);
	return js_boolean(slice_begins(step->operation == OP_ENDS_WITH
					   ? slice_from(all, all.n - part.n)
					   : all,
	    part));
}

static struct js_value
follow_path(const struct js_node *path, const struct argument *a)
{
	struct js_value v = js_borrow(*a->get(a->arg, path->input));
	const struct js_node *step;

	for (step = path->operands; step != NULL && !js_has_failed(&v);
	     step = step->next) {
		if (step->is_optional && js_is_nullish(&v))
			return (struct js_value){.kind = JS_UNDEFINED};
		replace_value(&v, take_step(step, &v));
	}
	return v;
}

static bool
is_in_order(enum js_operation op, double a, double b)
{
	if (op == OP_LESS || op == OP_GREATER)
		return op == OP_LESS ? a < b : a > b;
	return (op == OP_AT_LEAST || a <= b) && (op == OP_AT_MOST || a >= b);
}

/* IsLooselyEqual and IsLessThan of ECMA-262, 7.2.  Converts both in place. */
static struct js_value
compare_values(enum js_operation op, struct js_value *a, struct js_value *b)
{
	if (op == OP_IDENTICAL ||
	    (op == OP_EQUAL &&
		(a->kind == b->kind ||
		    (a->kind > JS_STRING && b->kind > JS_STRING))))
		return js_boolean(js_is_identical(a, b));
	if (op == OP_EQUAL && (js_is_nullish(a) || js_is_nullish(b)))
		return js_boolean(js_is_nullish(a) && js_is_nullish(b));
	js_to_primitive(a);
	js_to_primitive(b);
	if (a->kind == JS_STRING && b->kind == JS_STRING)
		return js_boolean(
		    is_in_order(op, slice_order(a->text, b->text), 0));
	if (!js_has_failed(a) && !js_has_failed(b)) {
		replace_value(a, js_to_number(a));
		replace_value(b, js_to_number(b));
	}
	if (js_has_failed(a) || js_has_failed(b))
		return (struct js_value){
		    .kind = js_has_failed(a) ? a->kind : b->kind};
	return js_boolean(is_in_order(op, a->number, b->number));
}

static bool
is_one_of(const struct js_value *v, const struct js_node *literal)
{
	while (literal != NULL && !js_is_identical(v, &literal->value))
		literal = literal->next;
	return literal != NULL;
}

static struct js_value
apply_operation(const struct js_node *node, struct js_value *first,
    const struct argument *a)
{
	const struct js_node *second = node->operands->next;
	struct js_value v;

	if (node->operation == OP_NOT)
		return js_boolean(!js_is_truthy(first));
	if (node->operation == OP_ONE_OF)
		return js_boolean(is_one_of(first, second));
	if (node->operation == OP_CONDITIONAL)
		return evaluate(js_is_truthy(first) ? second : second->next, a);
	v = evaluate(second, a);
	if (!js_has_failed(&v))
		replace_value(&v, compare_values(node->operation, first, &v));
	return v;
}

static struct js_value
short_circuit(const struct js_node *node, const struct argument *a)
{
	const enum js_operation op = node->operation;
	const struct js_node *operand = node->operands;
	struct js_value v = evaluate(operand, a);

	while (!js_has_failed(&v) && (operand = operand->next) != NULL &&
	       (op == OP_COALESCE ? js_is_nullish(&v)
				  : js_is_truthy(&v) == (op == OP_AND)))
		replace_value(&v, evaluate(operand, a));
	return v;
}

static struct js_value
evaluate(const struct js_node *node, const struct argument *a)
{
	const enum js_operation op = node->operation;
	struct js_value v;

	if (op == OP_LITERAL)
		return js_borrow(node->value);
	if (op == OP_PATH)
		return follow_path(node, a);
	if (op == OP_AND || op == OP_OR || op == OP_COALESCE)
		return short_circuit(node, a);
	v = evaluate(node->operands, a);
	if (!js_has_failed(&v))
		replace_value(&v, apply_operation(node, &v, a));
	return v;
}

struct js_value
js_call(const struct js_function *f, js_input_f *get, void *arg)
{
	return evaluate(f->body, &(struct argument){get, arg});
}
