/*
 * projector - requests to rill-projector, which alone knows JavaScript.
 *
 * A request to DATA/projector.socket (see store/process/ipc/sidecar.h) has a
 * "dialect" as in projection.h,
 *
 *   {"check": "fromAll().when(...)", "as": "$account;7;ann"}
 *   {"try": "fromAll().when(...)", "emits": false, "as": "$account;7;ann"}
 *   {"read": "{\"query\": ...}", "as": "$account;7;ann"}
 *
 * where the first may have an array of roles as its "as", and gets one of these
 * responses:
 *
 *   {"definition": {...}}     to the first: what the source reads
 *   {"outcome": "..."}        to the second: its results on the newest events
 *                             that "as" (projection_owner.h) may read;
 *                             to the third: a page of events
 *   {"fault": "Line 3: ..."}  it cannot be done; "denied": for lack of a right
 *   {}                        there are too many requests
 *
 * The notice {"used": NAME} keeps a transient projection from expiring.
 * {"await": NAME, "position": N} is that of output_wait.h.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_PROJECTOR_H
#define FCGI_SERVICE_PROJECTIONS_PROJECTOR_H

/* The error text when it does not answer. */
#define PROJECTOR_MISSING                                                  \
	"rill-projector is not running on this node, or cannot reach it. " \
	"With rill or the image, "                                         \
	"add --run-projections=All; it needs nodejs. With systemd, see "   \
	"\"systemctl status rill-projector\", or install the package "     \
	"rill-projections."

#endif
