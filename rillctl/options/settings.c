#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/spelling.h"
#include "lib/terminal/text.h"
#include "rillctl/options/settings.h"
#include "store/settings/group.h"

const char *
ctl_settings_of_group(size_t i)
{
	static const char *const others[] = {
	    "namedConsumerStrategy", "acl", "filter", NULL};

	return i < GROUP_SETTINGS
		   ? group_setting_info((enum group_setting)i)->name
		   : others[i - GROUP_SETTINGS];
}

const char *
ctl_settings_of_projection(size_t i)
{
	static const char *const names[] = {"emitEnabled",
	    "trackEmittedStreams", "checkpointHandledThreshold",
	    "checkpointAfterMs", "checkpointUnhandledBytesThreshold",
	    "pendingEventsThreshold", "maxWriteBatchLength",
	    "maxAllowedWritesInFlight", "projectionExecutionTimeout", "rights",
	    "acceptLostRights", NULL};

	return names[i];
}

const char *
ctl_settings_of_stream(size_t i)
{
	static const char *const names[] = {
	    "$maxCount", "$maxAge", "$tb", "$cacheControl", "$acl", NULL};

	return names[i];
}

void
ctl_settings_refuse(const char *name, ctl_settings_name_f *known)
{
	struct spelling spelling = {.typed = name};
	size_t i;

	for (i = 0; known(i) != NULL; i++)
		spelling_consider(&spelling, known(i));
	ctl_text_unknown(&spelling, "setting", "");
	if (spelling.meant != NULL)
		return;
	fputs("The settings are", stderr);
	for (i = 0; known(i) != NULL; i++)
		fprintf(stderr, " %s%c", known(i), known(i + 1) ? ',' : '.');
	fputc('\n', stderr);
}

/* Its proper spelling.  NULL: it is unknown, which has been reported. */
static const char *
find_setting(const char *word, ctl_settings_name_f *known)
{
	size_t i = 0, n = strcspn(word, "=");
	char *name;

	if (n == 0 || word[n] == '\0') {
		ctl_text_fail(0, "expected SETTING=VALUE, not \"%s\"", word);
		return NULL;
	}
	name = xstrndup(word, n);
	while (known(i) != NULL && strcasecmp(known(i), name) != 0)
		i++;
	if (known(i) == NULL)
		ctl_settings_refuse(name, known);
	free(name);
	return known(i);
}

/* NULL: the cause has been reported. */
static json_t *
read_value(const char *name, const char *text)
{
	json_t *value = json_loads(text, JSON_DECODE_ANY, NULL);

	if (value == NULL && text[0] != '{' && text[0] != '[')
		value = json_string(text);
	if (value == NULL)
		ctl_text_fail(0,
		    "the value of %s is not valid JSON; put single quotes "
		    "around it in the shell",
		    name);
	return value;
}

json_t *
ctl_settings_read(char *const *words, ctl_settings_name_f *known)
{
	json_t *all = json_object(), *value;
	const char *name;

	for (; *words != NULL; words++) {
		if ((name = find_setting(*words, known)) == NULL ||
		    (value = read_value(name, strchr(*words, '=') + 1)) ==
			NULL) {
			json_decref(all);
			return NULL;
		}
		json_object_set_new(all, name, value);
	}
	return all;
}

void
ctl_settings_print(json_t *settings)
{
	const char *name;
	json_t *value;
	char *text;

	json_object_foreach(settings, name, value) {
		text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
		ctl_text_print(stdout, slice_str(name));
		putchar('=');
		if (json_is_string(value))
			ctl_text_print(
			    stdout, slice_str(json_string_value(value)));
		else if (text != NULL)
			ctl_text_print(stdout, slice_str(text));
		putchar('\n');
		free(text);
	}
}
