/*
 * dev_certificate - a certificate for development, and an authority to trust.
 *
 * The authority's key is thrown away after one signature, so trusting it opens
 * no other site to whoever reads the data folder.
 */
#ifndef LAUNCHER_DEV_CERTIFICATE_H
#define LAUNCHER_DEV_CERTIFICATE_H

struct plan;

/*
 * Put it in the plan's settings.  The last one is kept while it is valid for
 * the node's address.  The file of DevCertPath is used instead, and is written
 * if it is missing or has expired.  Dies if it cannot be made.
 */
void dev_certificate_provide(struct plan *);

#endif
