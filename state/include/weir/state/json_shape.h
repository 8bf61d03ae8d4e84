#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <nlohmann/json.hpp>

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

/// @file
/// Internal: implements JsonSerde for types that are declared with Boost.Describe.

namespace weir::internal {

struct JsonShape;
// A function, so that a type can contain itself.
using JsonShapeOf = const JsonShape& (*)();

// Receives the elements of a container. `key` is null unless the container is a map.
class JsonElementVisitor {
 public:
  // Returns false to stop.
  virtual bool visit(void* key, void* value) = 0;

 protected:
  ~JsonElementVisitor() = default;
};

struct JsonMember {
  std::string_view name;  // empty in a tuple
  JsonShapeOf shape = nullptr;
  void* (*locate)(void* object) = nullptr;
  bool has_fixed_offset = false;  // not so in a virtual base
  std::uint8_t position = 0;      // in the description of its struct
};

class JsonReadLabel;
struct JsonWrittenLabel;

// What the reader and the writer remember about the members of one type.
//
// Threading: shared by all threads.
struct JsonLabels {
  std::atomic<JsonReadLabel*> read = nullptr;
  std::atomic<std::uint32_t> read_count = 0;
  std::atomic<const JsonWrittenLabel*> written = nullptr;
};

struct JsonEnumerator {
  std::string_view name;
  std::uint64_t bits = 0;
};

inline constexpr std::size_t kJsonMembersMax = 256;

// A constant table that describes a C++ type. The reader and the writer are compiled once, in the
// library, and follow this table.
struct JsonShape {
  enum class Kind {
    kBool,
    kInteger,  // also a duration
    kTime,
    kFloat,
    kString,
    kEnum,
    kOptional,
    kSequence,
    kMap,
    kTuple,
    kObject,
    kConverted,  // by nlohmann::json
    kDecimal,
    kEpoch,
  };

  Kind kind = Kind::kBool;

  // kInteger, kTime, kFloat and kEnum. A value is passed as the bits of an int64_t, a uint64_t or a
  // double.
  std::size_t size = 0;
  bool is_signed = false;
  bool is_character = false;  // it also reads a string of one ASCII character
  std::uint64_t (*load)(const void* value) = nullptr;
  void (*store)(void* value, std::uint64_t bits) = nullptr;
  // kTime and durations: the seconds per tick, as a fraction.
  std::int64_t tick_numerator = 0;
  std::int64_t tick_denominator = 0;
  std::span<const JsonEnumerator> enumerators = {};

  // kOptional, kSequence and kMap. add() lets the visitor fill one new element. each() visits all
  // elements, which the visitor must not change.
  JsonShapeOf key = nullptr;
  JsonShapeOf element = nullptr;
  void (*clear)(void* container) = nullptr;
  bool (*add)(void* container, JsonElementVisitor& visitor) = nullptr;
  void (*each)(const void* container, JsonElementVisitor& visitor) = nullptr;

  // kTuple, and kObject, whose members are sorted by name.
  std::span<const JsonMember> members = {};

  // kConverted. Both can throw.
  Status (*from_document)(const nlohmann::json& document, void* value) = nullptr;
  nlohmann::json (*to_document)(const void* value) = nullptr;

  // kOptional: returns the value, which is created if there is none.
  // kSequence, if it keeps its elements in an array: appends an element and returns it.
  void* (*engage)(void* optional) = nullptr;
  // kOptional: returns the value, or null.
  void* (*peek)(void* optional) = nullptr;

  // kObject.
  JsonLabels* labels = nullptr;

  // kDecimal and kEpoch. The value consists of an int64_t, which is the number times 10^scale. A
  // kEpoch also has the fields of a kTime in nanoseconds, except for load() and store().
  int scale = 0;

  // kSequence and kMap: adding the elements in their order can give another order.
  bool is_hashed = false;
  // kSequence, if it keeps its elements in an array. Both return the first element. count() also
  // gives their number, and resize() keeps those that it can.
  void* (*count)(void* container, std::size_t& size) = nullptr;
  void* (*resize)(void* container, std::size_t size) = nullptr;

  std::size_t footprint = 0;  // the sizeof of the type
};

// Whether a time is written as ISO 8601 text and never read from a number. The nanoseconds of
// system_clock::time_point would silently misread the usual epoch milliseconds.
inline bool is_json_time_text(const JsonShape& shape) {
  return shape.kind == JsonShape::Kind::kTime && shape.tick_numerator == 1 &&
         shape.tick_denominator == 1'000'000'000;
}

// Overwrites every described member of `value`. Errors: kCorrupt.
Status read_shaped_json(ByteView bytes, const JsonShape& shape, void* value);
// Throws SerdeError and leaves `out` unchanged.
void write_shaped_json(const JsonShape& shape, const void* value, std::string& out);
// For example "json<object<item<string>,note<optional<string>>>>" (docs/internals/formats/serde.md).
std::string json_layout(const JsonShape& shape);
// A recorded layout calls a char an integer. This one, for readers of text, calls it "char". Without
// the type's shape, it takes that of a type for which this process has made the layout.
std::string json_reading_layout(const std::string& layout, const JsonShape* shape);

}  // namespace weir::internal
