#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/bucket/aws_profile.h"
#include "lib/buf.h"
#include "lib/encoding.h"
#include "lib/files/files.h"
#include "lib/program_path.h"

#define MAX_FILE_BYTES ((size_t)4 << 20)

const char *
aws_variable(const char *name)
{
	const char *value = getenv(name);

	return value == NULL || value[0] == '\0' ? NULL : value;
}

const char *
aws_profile_name(void)
{
	const char *name = aws_variable("AWS_PROFILE");

	return name != NULL ? name : "default";
}

static struct slice
section_name(struct slice line)
{
	struct slice rest = slice_from(line, 1);
	const struct slice name = slice_trim(slice_take(&rest, ']'));

	return slice_starts(name, "profile ")
		   ? slice_trim(slice_from(name, strlen("profile ")))
		   : name;
}

/* Without quotes, and without a comment after it. */
static struct slice
bare_value(struct slice v)
{
	size_t i;

	for (i = 1; i < v.n; i++)
		if ((v.p[i] == '#' || v.p[i] == ';') &&
		    (v.p[i - 1] == ' ' || v.p[i - 1] == '\t'))
			v.n = i;
	v = slice_trim(v);
	if (v.n >= 2 && (v.p[0] == '"' || v.p[0] == '\'') &&
	    v.p[v.n - 1] == v.p[0])
		return slice(v.p + 1, v.n - 2);
	return v;
}

static char *
find_setting(struct slice rest, const char *profile, const char *name)
{
	struct slice line, key;
	bool is_inside = false;

	while (rest.n > 0) {
		line = slice_trim(slice_take(&rest, '\n'));
		if (slice_starts(line, "["))
			is_inside = slice_is(section_name(line), profile);
		key = slice_trim(slice_take(&line, '='));
		line = bare_value(line);
		if (is_inside && line.n > 0 && key.n == strlen(name) &&
		    strncasecmp(key.p, name, key.n) == 0)
			return xstrndup(line.p, line.n);
	}
	return NULL;
}

static char *
shared_path(const char *variable, const char *file)
{
	const char *named = aws_variable(variable),
		   *home = aws_variable("HOME");

	return named != NULL
		   ? xstrdup(named)
		   : xasprintf("%s/.aws/%s", home != NULL ? home : "", file);
}

char *
aws_profile_get(const char *profile, const char *name)
{
	char *paths[] = {
	    shared_path("AWS_SHARED_CREDENTIALS_FILE", "credentials"),
	    shared_path("AWS_CONFIG_FILE", "config"),
	    xasprintf("%s/aws-credentials", program_path_settings())};
	struct buf text = {.limit = MAX_FILE_BYTES};
	char *value = NULL;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(paths); i++) {
		if (value == NULL && files_load(paths[i], &text) == 0 &&
		    !buf_failed(&text))
			value = find_setting(
			    encoding_skip_bom(buf_slice(&text)), profile, name);
		if (text.n > 0)
			explicit_bzero(text.p, text.n);
		free(paths[i]);
	}
	buf_fini(&text);
	return value;
}
