#pragma once

#include <weir/operators/internal/user_topics.h>
#include <weir/state/topic_serde.h>

#include <memory>
#include <string>

namespace weir::main_program {

// Converts the records of an output topic to the bytes that a store would have. Those name no
// schema id, so they can be printed and compared by their layouts.
//
// Threading: confined to its owner, which keeps `serdes` alive.
class PlainRecords {
 public:
  PlainRecords(std::string name, const internal::UserTopic& topic, const SerdeEnvironment& serdes);

  // The result is valid until the next call. Errors: the serdes'.
  Result<RecordView> convert(RecordView record);

 private:
  Status convert_field(NullableBytes& field, internal::ErasedSerde* serde,
                       internal::RecordSide side, HeadersView headers);

  const std::string name_;
  internal::SerdeContexts contexts_;
  std::unique_ptr<internal::ErasedSerde> key_;  // null if the bytes are the same
  std::unique_ptr<internal::ErasedSerde> value_;
};

}  // namespace weir::main_program
