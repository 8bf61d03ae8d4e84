#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_format.h"
#include "state/schemas/protobuf_json.h"
#include "state/schemas/writer_schemas.h"

#include <weir/state/protobuf_serde.h>
#include <weir/state/schemas/legacy_protobuf_decoder.h>

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

namespace weir::internal {

struct LegacyProtobufDecoder::Impl {
  state::WriterSchemas schemas;
  std::shared_ptr<const WriterSchema> last = {};  // owns the descriptors that `factory` has seen
  std::unique_ptr<google::protobuf::DynamicMessageFactory> factory = {};
};

LegacyProtobufDecoder::LegacyProtobufDecoder(SchemaRegistry& registry)
    : impl_(std::make_unique<Impl>(Impl{{registry, RecordPart::kKey}})) {}
LegacyProtobufDecoder::~LegacyProtobufDecoder() = default;

Result<std::string> LegacyProtobufDecoder::key_to_json(ByteView bytes, HeadersView headers) {
  WEIR_TRY_ASSIGN(const auto payload, impl_->schemas.read(bytes, headers));
  const std::shared_ptr<const WriterSchema>& schema = payload.entry->schema;
  const auto& file = state::protobuf_file_of(*schema->parsed);
  if (schema != impl_->last) {
    impl_->factory = std::make_unique<google::protobuf::DynamicMessageFactory>(file.pool());
    impl_->last = schema;
  }
  const std::unique_ptr<google::protobuf::Message> message(
      impl_->factory->GetPrototype(state::message_at(file, schema->message_indexes))->New());
  WEIR_TRY(read_protobuf(payload.bytes, *message));
  std::string json;
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  // Never kCorrupt: release 0.3 may have converted a key that this printer refuses.
  WEIR_TRY(state::print_legacy_protobuf_json(*message, json));
#else
  namespace util = google::protobuf::util;
  // The converter does not merge a field that occurs twice, so the message is written again.
  std::string merged;
  try {
    write_protobuf(*message, merged);
  } catch (const SerdeError& cause) {
    return Error(Errc::kCorrupt, cause.what());
  }
  const std::string prefix = "type.googleapis.com";
  const std::unique_ptr<util::TypeResolver> types(
      util::NewTypeResolverForDescriptorPool(prefix, file.pool()));
  util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  const auto converted = util::BinaryToJsonString(
      types.get(), prefix + "/" + message->GetTypeName(), merged, &json, options);
  if (!converted.ok()) {
    return Error(Errc::kCorrupt, std::string(converted.message()));
  }
#endif
  return json;
}

}  // namespace weir::internal
