#include "config.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "launcher/console.h"

static void
print_message(FILE *to, const char *fmt, va_list ap)
{
	char line[4000], *p;

	vsnprintf(line, sizeof(line), fmt, ap);
	for (p = line; *p != '\0'; p++)
		if (iscntrl((unsigned char)*p))
			*p = '?';
	fprintf(to, "rill: %s\n", line);
	fflush(to);
}

void
console_print(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_message(stdout, fmt, ap);
	va_end(ap);
}

void
console_warn(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_message(stderr, fmt, ap);
	va_end(ap);
}

void
console_die(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_message(stderr, fmt, ap);
	va_end(ap);
	exit(EXIT_FAILURE);
}
