#include "apps/lib/main/plain_records.h"

#include <fmt/format.h>

#include <exception>
#include <utility>

namespace weir::main_program {

PlainRecords::PlainRecords(std::string name, const internal::UserTopic& topic,
                           const SerdeEnvironment& serdes)
    : name_(std::move(name)),
      contexts_(&serdes),
      key_(topic.context_serdes.key == nullptr ? nullptr : topic.context_serdes.key()),
      value_(topic.context_serdes.value == nullptr ? nullptr : topic.context_serdes.value()) {}

Result<RecordView> PlainRecords::convert(RecordView record) {
  WEIR_TRY(convert_field(record.key, key_.get(), internal::RecordSide::kKey, record.headers));
  WEIR_TRY(convert_field(record.value, value_.get(), internal::RecordSide::kValue, record.headers));
  return record;
}

Status PlainRecords::convert_field(NullableBytes& field, internal::ErasedSerde* serde,
                                   internal::RecordSide side, HeadersView headers) {
  if (serde == nullptr || field.is_null()) {
    return {};
  }
  try {
    SerdeContext* const context =
        internal::with_headers(&contexts_.find(name_, side, nullptr), headers);
    WEIR_TRY_ASSIGN(const void* const object, serde->read(field.view(), context));
    field = serde->write(object);
    return {};
  } catch (const std::exception& thrown) {
    return Error(Errc::kHandlerThrew,
                 fmt::format("the serde of topic {} threw: {}", name_, thrown.what()));
  }
}

}  // namespace weir::main_program
