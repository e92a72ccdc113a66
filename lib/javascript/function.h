/*
 * function - simple JavaScript functions of one argument, run without an
 * engine.
 *
 * Such a function returns one expression of paths into its argument, literals,
 * comparisons, ! && || ?? ?: and ?., startsWith(), endsWith() and includes().
 * It has no loops, and its result is exactly what an engine's would be.
 */
#ifndef LIB_JAVASCRIPT_FUNCTION_H
#define LIB_JAVASCRIPT_FUNCTION_H

#include "lib/javascript/value.h"

/* It does not change, so threads can share it. */
struct js_function;

/*
 * inputs lists the paths that the argument has, such as "schema.name", and ends
 * with NULL.  The source is UTF-8, and is borrowed.  NULL: it needs an engine,
 * or is not JavaScript.
 */
struct js_function *js_compile(struct slice source, const char *const *inputs);

/* Accepts NULL inside. */
void js_function_free(struct js_function **);

/* Returns an input by its number.  It must stay valid as long as the result. */
typedef const struct js_value *js_input_f(void *arg, size_t input);

struct js_value js_call(const struct js_function *, js_input_f *, void *arg);

/* The only global, "skip": an empty object. */
extern const struct js_value js_skip;

#endif
