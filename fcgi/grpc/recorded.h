/*
 * recorded - what gRPC's AppendRecords and AppendSession bring, and their
 * answer.
 */
#ifndef FCGI_GRPC_RECORDED_H
#define FCGI_GRPC_RECORDED_H

#include <stdbool.h>

#include "protocol/records.pb-c.h"
#include "store/base/err.h"

struct append;
struct body;
struct buf;
struct page;

/*
 * Add a record to a body, its properties as metadata in JSON.  One without an
 * id gets one.  The page is used on the way.  Fails as body_add_event().
 */
enum err recorded_add(struct body *, const Pb__Record *, struct page *);

/*
 * The message that answers, of a list of which all was written; clients of
 * AppendSession are told each stream's position as well.
 */
void recorded_answer(struct buf *, const struct append *, bool is_of_session);

#endif
