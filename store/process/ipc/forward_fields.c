#include "config.h"

#include "store/events/page.h"
#include "store/process/ipc/forward_fields.h"

bool
field_fits(void *max_bytes, size_t bytes)
{
	return bytes <= *(const size_t *)max_bytes;
}

enum err
field_error(struct page *pg)
{
	enum err e = page_take_failure(pg);

	return e == ERR_OK ? ERR_CORRUPT : e;
}

ProtobufCBinaryData
field_of_id(const struct guid *id)
{
	return protobuf_bytes(slice(id->b, sizeof(id->b)));
}

bool
field_read_id(struct guid *id, ProtobufCBinaryData d)
{
	if (d.len != sizeof(id->b))
		return false;
	memcpy(id->b, d.data, d.len);
	return true;
}

ProtobufCBinaryData
field_of_profile(const struct consumer_profile *p,
    unsigned char storage[CONSUMER_PROFILE_SIZE])
{
	return (ProtobufCBinaryData){
	    consumer_profile_encode(storage, p), storage};
}

Pb__Forward__Settings *
field_of_settings(const struct group_settings *s, struct settings_field *f)
{
	pb__forward__settings__init(&f->message);
	f->message.common.data = f->common;
	f->message.common.len = group_settings_encode(f->common, s);
	f->message.own.data = f->own;
	f->message.own.len = group_settings_encode_own(f->own, s);
	return &f->message;
}

bool
field_read_settings(struct group_settings *s, const Pb__Forward__Settings *m)
{
	return m != NULL && m->base.n_unknown_fields == 0 && m->own.len > 0 &&
	       group_settings_decode(s, field_slice(m->common)) == ERR_OK &&
	       group_settings_decode_own(s, field_slice(m->own)) == ERR_OK &&
	       m->own.data[m->own.len - 1] ==
		   (s->strategy == GROUP_BY_CORRELATION) &&
	       group_settings_valid(s);
}
