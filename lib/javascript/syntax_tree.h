/*
 * syntax_tree - a compiled function.  Private to lib/javascript.
 */
#ifndef LIB_JAVASCRIPT_SYNTAX_TREE_H
#define LIB_JAVASCRIPT_SYNTAX_TREE_H

#include "lib/javascript/function.h"

enum js_operation {
	OP_LITERAL,
	OP_PATH, /* its operands are the next four */
	OP_MEMBER,
	OP_STARTS_WITH,
	OP_ENDS_WITH,
	OP_INCLUDES,
	OP_ONE_OF, /* [the other operands].includes(the first) */
	OP_NOT,
	OP_IDENTICAL,
	OP_EQUAL,
	OP_LESS,
	OP_AT_MOST,
	OP_GREATER,
	OP_AT_LEAST,
	OP_AND,
	OP_OR,
	OP_COALESCE,
	OP_CONDITIONAL
};

struct js_node {
	enum js_operation operation;
	struct js_node *operands, *next;
	struct js_value value; /* a literal, a member's name, or an argument */
	size_t input;          /* at which a path starts */
	bool is_optional;      /* a step of a path, after ?. */
	struct js_node *older; /* in the list of all nodes */
};

struct js_function {
	struct js_node *body, *newest;
};

#endif
