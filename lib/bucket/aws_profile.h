/*
 * aws_profile - the variables and the shared files of AWS's tools.
 */
#ifndef LIB_BUCKET_AWS_PROFILE_H
#define LIB_BUCKET_AWS_PROFILE_H

/* A variable's value, borrowed.  NULL: it is not set, or is empty. */
const char *aws_variable(const char *name);

/* $AWS_PROFILE, or "default". */
const char *aws_profile_name(void);

/*
 * A profile's setting from the credentials file, the config file, or
 * aws-credentials beside the installed rill.json, for services without a home.
 * The caller frees it.  NULL: no readable file has it.
 */
char *aws_profile_get(const char *profile, const char *name);

#endif
