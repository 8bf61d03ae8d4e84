#pragma once

#include <weir/state/schemas/avro_schema.h>
#include <weir/state/schemas/parsed_schema.h>

namespace weir::state {

// Requires: the schema's format is Avro.
const avro::Schema& avro_schema_of(const ParsedSchema& schema);

// A payload is the binary encoding, except that a top-level `bytes` has no length.
// The result is a view of `payload` or of `scratch`.
ByteView avro_encoding_of_payload(const avro::Schema& schema, ByteView payload,
                                  std::string& scratch);
ByteView avro_payload_of_encoding(const avro::Schema& schema, ByteView encoding);

}  // namespace weir::state
