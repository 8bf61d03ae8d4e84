#pragma once

#include <weir/operators/internal/user_topics.h>
#include <weir/state/topic_serde.h>

#include <memory>
#include <string>

namespace weir::main_program {

// Whether its keys or values name a schema in a registry. The rows of a file are kept without one.
bool has_registry_serde(const internal::UserTopic& topic);

// The reverse of PlainRecords: gives the rows of a file the bytes that their input topic needs.
// Threading: confined to its owner.
class TopicRecords {
 public:
  TopicRecords(std::string name, const internal::UserTopic& topic, SerdeEnvironment serdes);
  TopicRecords(const TopicRecords&) = delete;
  TopicRecords& operator=(const TopicRecords&) = delete;

  // The fields are valid until the next call. It may add headers. Errors: the serdes'.
  Status convert(NullableBytes& key, NullableBytes& value, Headers& headers);

 private:
  struct Field {
    internal::RecordSide side;
    std::unique_ptr<internal::ErasedSerde> serde = {};  // null if the bytes stay the same
    std::string bytes = {};
  };
  Status convert_field(Field& field, NullableBytes& bytes, Headers& headers);

  const std::string name_;
  const SerdeEnvironment serdes_;
  internal::SerdeContexts contexts_{&serdes_};
  Field key_{internal::RecordSide::kKey};
  Field value_{internal::RecordSide::kValue};
};

}  // namespace weir::main_program
