#pragma once

#include "state/avro/json_tree.h"

#include <weir/state/schemas/avro_schema.h>
#include <weir/state/schemas/parsed_schema.h>

#include <deque>
#include <map>
#include <span>
#include <string_view>
#include <vector>

namespace weir::state {

// The meaning that a Kafka Connect schema gives to a value.
struct ConnectType {
  // How the value differs from its form in ParsedSchema::to_json().
  enum class Encoding : std::uint8_t {
    kPlain,
    kTicks,            // a number, for a date, a time or a timestamp
    kDuration,         // a number of ticks
    kDecimal,          // the bytes of the unscaled number
    kVariableDecimal,  // an object with the scale and those bytes
    kBase64,
    kBits,           // the bytes of a bit string of `precision` bits, least significant first
    kJsonText,       // a document in a string
    kExactJsonText,  // the same; a destination gets its text, and tells the document null from NULL
    kUtcText,        // ISO 8601 with a Z, for a type without a time zone
  };
  struct Member {
    std::string name;
    const ConnectType* type = nullptr;
  };

  // Null if there is none.
  const ConnectType* member(std::string_view name) const;

  SchemaField::Type type = SchemaField::Type::kJson;
  Encoding encoding = Encoding::kPlain;
  std::int64_t ticks_per_second = 0;
  std::int32_t precision = 0;
  std::int64_t scale = 0;                // of a decimal, or of the seconds of a duration
  std::vector<Member> members = {};      // of a struct
  std::vector<SchemaField> fields = {};  // the same members, as they are after their conversion
  const ConnectType* key = nullptr;      // of a map
  const ConnectType* element = nullptr;  // of an array or a map
  // An optional member whose default a converter may have written in place of NULL, or empty.
  std::string defaulted_member = {};
  std::vector<std::string> members_with_default = {};  // optional or not
  bool may_be_varbit = false;                          // Debezium declares varbit(n) like bit(n)
  std::vector<std::string> varying_bit_members = {};   // those, and arrays of them
};

// The types of one schema. Avro records can form cycles. Threading: immutable.
class ConnectSchema {
 public:
  // A key keeps the bytes of a bit string, because its form identifies stored rows.
  enum class Names : std::uint8_t { kAll, kOfKeys, kOfUnits };

  // From the member "schema" that Connect's JsonConverter writes.
  ConnectSchema(const avro::detail::JsonTree& embedded, Names names);
  // From the attributes "connect.name" and "connect.parameters". `texts` are those of the schema
  // and then of all that it references.
  ConnectSchema(const avro::Node& root, std::span<const avro::detail::JsonTree> texts, Names names);
  ConnectSchema(const ConnectSchema&) = delete;
  ConnectSchema& operator=(const ConnectSchema&) = delete;
  ~ConnectSchema() = default;

  const ConnectType& root() const { return *root_; }
  // Whether Connect's names have changed the meaning of an Avro type.
  bool has_names() const { return has_names_; }

 private:
  bool applies(std::string_view name, const avro::detail::JsonTree* parameters) const;
  const ConnectType* add_embedded(const avro::detail::JsonTree* json);
  const ConnectType* add_avro(const avro::Node& node, const avro::detail::JsonTree& json);
  const ConnectType* add_avro_union(const avro::Node& node, const avro::detail::JsonTree& json);
  void find_records(const avro::detail::JsonTree& json, std::string_view space);

  Names names_ = Names::kAll;
  bool has_names_ = false;
  // The definitions of records by their full names, during the construction.
  std::map<std::string, const avro::detail::JsonTree*> records_;
  std::deque<ConnectType> types_;
  std::map<const avro::Node*, const ConnectType*> named_;
  const ConnectType* root_ = nullptr;
};

}  // namespace weir::state
