#include "config.h"

#include <fcntl.h>
#include <nettle/memops.h>
#include <unistd.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/maker.h"
#include "fcgi/auth/program.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/conf.h"
#include "store/base/identity.h"

bool
program_is(const struct basic *b)
{
	return slice_is(b->login, PROGRAM_LOGIN);
}

/* False: there is no whole key. */
static bool
read_key(const char *folder, char key[PROGRAM_KEY_LEN])
{
	int dir = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC), fd;
	ssize_t n = -1;

	if (dir < 0)
		return false;
	fd = openat(dir, PROGRAM_KEY_FILE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	close(dir);
	if (fd < 0)
		return false;
	n = read(fd, key, PROGRAM_KEY_LEN);
	close(fd);
	return n == PROGRAM_KEY_LEN;
}

static bool
knows_key(const struct basic *b, const char *folder)
{
	char key[PROGRAM_KEY_LEN];
	bool does = read_key(folder, key) && b->password.n == PROGRAM_KEY_LEN &&
		    memeql_sec(key, b->password.p, PROGRAM_KEY_LEN) != 0;

	explicit_bzero(key, sizeof(key));
	return does;
}

static enum err
sign_in_for(struct request *r, struct slice text)
{
	struct maker m;
	enum err e;

	/* Letters and blanks may have changed on the way. */
	if (!slice_starts(text, "$"))
		return ERR_UNAVAILABLE;
	if ((e = maker_find(&m, r->server, text)) != ERR_OK)
		return e;
	identity_free(&r->who);
	r->who = identity_of_projection(m.who);
	r->account = m.mark;
	identity_free(&m.who);
	return ERR_OK;
}

enum err
program_sign_in(struct request *r, const struct basic *b)
{
	const struct slice admins = slice_str(IDENTITY_ADMINS);
	const struct identity_parts parts = {
	    .login = b->login, .groups = &admins, .ngroups = 1};
	struct slice text =
	    header_trim(request_header(r, HEADER_ES_TRUSTED_AUTH));

	r->account.number = EVENT_NUMBER_NONE;
	if (!knows_key(b, r->server->conf->data))
		return ERR_DENIED;
	if (text.n > 0)
		return sign_in_for(r, text);
	identity_free(&r->who);
	return identity_new(&r->who, &parts);
}
