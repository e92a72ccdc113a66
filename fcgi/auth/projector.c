#include "config.h"

#include <fcntl.h>
#include <nettle/memops.h>
#include <unistd.h>

#include "fcgi/auth/projection_owner.h"
#include "fcgi/auth/projector.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"

/* Where the parts of the header begin. */
#define KEY_AT   (sizeof(PROJECTOR_SCHEME) - 1)
#define OWNER_AT (KEY_AT + PROJECTOR_KEY_LEN + 1)

bool
projector_is_caller(const struct request *r)
{
	return slice_starts(
	    request_header(r, HEADER_AUTHORIZATION), PROJECTOR_SCHEME);
}

/* False: there is no whole key. */
static bool
read_key(const char *folder, char key[PROJECTOR_KEY_LEN])
{
	int dir = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC), fd;
	ssize_t n = -1;

	if (dir < 0)
		return false;
	fd = openat(dir, DATA_PROJECTOR_KEY, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	close(dir);
	if (fd < 0)
		return false;
	n = read(fd, key, PROJECTOR_KEY_LEN);
	close(fd);
	return n == PROJECTOR_KEY_LEN;
}

static bool
is_key(const char *given, const char *folder)
{
	char key[PROJECTOR_KEY_LEN];
	bool is = read_key(folder, key) &&
		  memeql_sec(key, given, PROJECTOR_KEY_LEN) != 0;

	explicit_bzero(key, sizeof(key));
	return is;
}

static enum err
sign_in_for(struct request *r, struct slice owner)
{
	struct projection_owner m;
	enum err e;

	if ((e = projection_owner_find(&m, r->server, owner)) != ERR_OK)
		return e;
	identity_free(&r->who);
	r->who = identity_of_projection(m.who);
	r->account = m.mark;
	identity_free(&m.who);
	return ERR_OK;
}

enum err
projector_find_owner(struct request *r)
{
	const struct slice admins = slice_str(IDENTITY_ADMINS),
			   owner = slice_from(
			       request_header(r, HEADER_AUTHORIZATION),
			       OWNER_AT);
	const struct identity_parts parts = {
	    .login = owner, .groups = &admins, .ngroups = 1};

	if (!slice_is(owner, IDENTITY_PROJECTOR))
		return sign_in_for(r, owner);
	identity_free(&r->who);
	return identity_new(&r->who, &parts);
}

enum err
projector_sign_in(struct request *r)
{
	struct slice header = request_header(r, HEADER_AUTHORIZATION);

	if (header.n <= OWNER_AT || header.p[OWNER_AT - 1] != ' ' ||
	    !is_key(header.p + KEY_AT, r->server->conf->data)) {
		request_wipe_header(r, HEADER_AUTHORIZATION);
		return ERR_DENIED;
	}
	/* libfcgi's own copy, which is ours to write to. */
	memset((char *)(uintptr_t)header.p + KEY_AT, '-', PROJECTOR_KEY_LEN);
	request_body_wipe(r);
	return projector_find_owner(r);
}
