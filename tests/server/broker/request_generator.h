#pragma once

#include <weir/runtime/rng.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

// Makes requests of any API from log/format/protocol/requests.schema, without the generated codecs.

namespace weir::log::broker_test {

// A request, or one of its fields.
struct SchemaNode {
  std::string name;
  std::string type;  // of the elements, if it is an array
  bool is_array = false;
  std::map<std::string, std::string> rules = {};
  std::vector<SchemaNode> fields = {};

  int rule(const std::string& key, int otherwise) const;
};

// By name, such as "FetchRequest".
std::map<std::string, SchemaNode> read_request_schemas();

// How a request differs from an ordinary one, which has one element in each array.
struct RequestShape {
  std::int16_t version = 0;
  const SchemaNode* wide = nullptr;  // the array that has `count` elements
  std::size_t count = 0;
  bool is_distinct = false;  // whether their names and partitions differ
  std::vector<const SchemaNode*> long_fields = {};
  std::map<const SchemaNode*, std::int64_t> numbers = {};  // clamped to the field's type

  std::string describe() const;
};

// Each array with `count` equal and distinct elements, combined with each long string; each number
// at its extremes; and `random_count` random combinations. They point into `request`.
std::vector<RequestShape> request_shapes(const SchemaNode& request, std::size_t count,
                                         int random_count, Rng& rng);

// The values of an ordinary request. A key is "Request.field", "Struct.field" or "field", in this
// order of precedence. Other fields are null if possible, or have the schema's default. An array of
// structs whose value is "0" is null or empty, and "empty" is never null. A UUID's value is its 16 bytes.
struct OrdinaryValues {
  std::map<std::string, std::string> values;
  std::string batch;
  std::string long_batch;
};

struct GeneratedRequest {
  std::string bytes;  // what follows the client ID
  std::size_t elements = 0;
};
GeneratedRequest generate_request(const SchemaNode& request, const RequestShape& shape,
                                  const OrdinaryValues& ordinary);

}  // namespace weir::log::broker_test
