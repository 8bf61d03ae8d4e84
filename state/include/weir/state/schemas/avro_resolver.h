#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>
#include <weir/state/schemas/avro_schema.h>

#include <memory>
#include <string>
#include <vector>

namespace weir::avro {

// A value that exceeds a limit is an error, both when it is read and when it is written.
struct Limits {
  // Records, arrays and maps within each other.
  int depth_max = 256;
  // The encoded size, before and after resolution.
  std::size_t bytes_max = std::size_t{64} << 20U;
  // Fields, array items and map entries in all. Some take no bytes, so a value is also limited to
  // 65,536 of them plus 16 for each of its bytes.
  std::size_t items_max = std::size_t{1} << 24U;
};

// Which rules of schema resolution apply.
enum class Rules : std::uint8_t {
  // Those of the specification, and a logical type cannot change into another. For registries,
  // because other Avro libraries misread a time whose unit has changed.
  kPortable,
  // Those of Resolver, which also converts times to finer units and fixed to bytes.
  kConverting,
};

// The reasons why `reader` cannot read every value of `writer`; empty if it can. At most 20.
std::vector<std::string> incompatibilities(const Schema& reader, const Schema& writer,
                                           Rules rules = Rules::kPortable);

// The compiled plan for reading values of one schema as values of another. Create it once per
// pair. It is immutable, and copies share their data.
class Resolver {
 public:
  // If only some values cannot be read, such as one branch of a union, reading those fails.
  // Errors: kInvalidArgument if no value can be read, with the reasons.
  static Result<Resolver> create(const Schema& reader, const Schema& writer, Limits limits = {});
  // Reads values of `schema` as they are.
  explicit Resolver(const Schema& schema, Limits limits = {});

  const Schema& reader() const { return reader_; }
  const Schema& writer() const { return writer_; }
  const Limits& limits() const { return limits_; }

  // Appends the value in the reader's binary encoding, in which equal values have equal bytes: each
  // array and map is one block, and maps are sorted by key. `bytes` must be exactly one value.
  // Errors: kCorrupt, with the path of the field; `out` is then unchanged.
  Status convert(ByteView bytes, std::string& out) const;

 private:
  struct Plan;
  Resolver(Schema reader, Schema writer, Limits limits);

  Schema reader_;
  Schema writer_;
  Limits limits_;
  std::shared_ptr<const Plan> plan_;
};

}  // namespace weir::avro
