#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/mark.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"

void
mark_note(const char *dir, const char *name, json_t *line, const char *topic)
{
	char *text = json_dumps(line, JSON_COMPACT);
	int error = text == NULL ? ENOMEM : files_write(dir, name, text);

	if (error != 0)
		log_warn(topic, "writing %s: %s", name, strerror(error));
	json_decref(line);
	free(text);
}
