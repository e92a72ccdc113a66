#include "config.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/command_word.h"
#include "lib/spelling.h"

static const char *const any_typo[] = {"create", "delete", "drill", "forget",
    "list", "remove", "restart", "restore", "status", "verify", "version"};

/*
 * One other letter makes an ordinary name of these, such as "shop" of "stop".
 */
static const char *const only_swapped[] = {"add", "all", "backup", "cancel",
    "check", "disable", "enable", "export", "full", "get", "health", "help",
    "history", "info", "init", "ls", "make", "migrate", "now", "pause", "prune",
    "purge", "repair", "resume", "rm", "run", "scavenge", "serve", "set",
    "show", "start", "stat", "stop", "up"};

/* Whether two neighbours are swapped, as in "strat". */
static bool
is_swapped(const char *a, const char *b)
{
	for (; *a != '\0' && *a == *b; a++)
		b++;
	return *a != '\0' && *b != '\0' && a[0] == b[1] && a[1] == b[0] &&
	       strcmp(a + 2, b + 2) == 0;
}

const char *
command_word_meant(const char *argument)
{
	char word[SPELLING_SIZE];
	size_t i;

	for (i = 0; argument[i] != '\0'; i++)
		if (!isalpha((unsigned char)argument[i]))
			return NULL;
	if (access(argument, F_OK) == 0)
		return NULL;
	spelling_fold(word, slice_str(argument));
	for (i = 0; i < ARRAY_SIZE(only_swapped); i++)
		if (strcmp(word, only_swapped[i]) == 0 ||
		    is_swapped(word, only_swapped[i]))
			return only_swapped[i];
	for (i = 0; i < ARRAY_SIZE(any_typo); i++)
		if (strcmp(word, any_typo[i]) == 0 ||
		    spelling_is_typo(word, any_typo[i]))
			return any_typo[i];
	return NULL;
}
